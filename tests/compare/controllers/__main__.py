"""Compares Squall's workload and node controllers with those of kube-controller-manager.

Each set of controllers gets its own Squall cluster and the same sequences of steps. The settled objects are compared
after each step. Sequences that differ are repeated, to find those on which Kubernetes disagrees with itself. The exit
code is 1 if more than 2% of the sequences differ for another reason.
"""

import argparse
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from .generate import Steps, generate, simplifications
from .player import Player

REPEATS = 4
MAX_DIFFERING_SHARE = 0.02
Trace = list[str]


def play_both(player: Player, sequences: list[Steps]) -> list[tuple[Trace, Trace]]:
    """Return the traces of Kubernetes and of Squall for each sequence."""
    with ProcessPoolExecutor(2) as pool:
        kubernetes, squall = pool.map(player.play, ["Kubernetes", "Squall"], [sequences] * 2)
    return list(zip(kubernetes, squall, strict=True))


def first_difference(one: Trace, other: Trace) -> int | None:
    """Return the position of the first step after which two traces differ."""
    return next((index for index, states in enumerate(zip(one, other, strict=True)) if states[0] != states[1]), None)


def shrink(player: Player, sequences: list[Steps]) -> None:
    """Drop steps for as long as the last step still differs, and print the shortest sequences."""
    while candidates := [(steps, simpler) for steps in sequences for simpler in simplifications(steps)]:
        results = zip(candidates, play_both(player, [simpler for _, simpler in candidates]), strict=True)
        differing = [candidate for candidate, (kubernetes, squall) in results if kubernetes[-1] != squall[-1]]
        shortest = dict(sorted(differing, key=lambda candidate: candidate[1].count("wait")))
        for steps in set(sequences) - set(shortest):
            print("Shrunk:", "; ".join(step for step in steps if step != "wait"), flush=True)
        sequences = list(shortest.values())
    for steps in sequences:
        print("Shrunk:", "; ".join(step for step in steps if step != "wait"))


def compare(player: Player, sequences: list[Steps]) -> list[Steps]:
    """Print the differences. Return those that Kubernetes' own variation does not explain, up to the differing step."""
    differing = []
    for steps, (kubernetes, squall) in zip(sequences, play_both(player, sequences), strict=True):
        if (position := first_difference(kubernetes, squall)) is not None:
            differing.append((steps[: position + 1], kubernetes[: position + 1], squall[position]))
    print(f"{len(sequences) - len(differing)} of {len(sequences)} sequences agree on the first run.", flush=True)
    repeats = play_both(player, [steps for steps, _, _ in differing for _ in range(REPEATS)]) if differing else []
    unexplained = []
    for index, (steps, kubernetes, state) in enumerate(differing):
        own = repeats[index * REPEATS : (index + 1) * REPEATS]
        varies = any(again[-1] != kubernetes[-1] for again, _ in own)
        unexplained += [] if varies else [steps]
        print(f"\n{'Kubernetes varies' if varies else 'Differs'}: {'; '.join(steps)}")
        print(f"  Before:     {''.join(kubernetes[-2:-1])}")
        for name, first, column in (("Kubernetes:", kubernetes[-1], 0), ("Squall:    ", state, 1)):
            states = [first, *(traces[column][-1] for traces in own)]
            print(*(f"  {name} {it} ({states.count(it)} runs)" for it in dict.fromkeys(states)), sep="\n")
    print(f"\nKubernetes varies in {len(differing) - len(unexplained)}, and {len(unexplained)} differ.", flush=True)
    return unexplained


def main() -> int:
    """Run the comparison."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=Path, help="the squall binary")
    parser.add_argument("programs", type=Path, help="a directory with kube-controller-manager and kubectl")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=200, help="the number of sequences")
    parser.add_argument("--steps", type=int, default=10, help="the number of steps after the creation")
    parser.add_argument("--quiet", type=float, default=1.5, help="the seconds without a change that count as settled")
    parser.add_argument("--shrink", action="store_true", help="also search for the fewest steps that differ")
    parser.add_argument("--file", type=Path, help="take the sequences from a file like recorded.txt")
    parser.add_argument("--write", action="store_true", help="only run Kubernetes, and write its states to the file")
    args = parser.parse_args()
    player = Player(args.squall.absolute(), args.programs.absolute(), args.quiet)
    sequences = generate(args.seed, args.count, args.steps)
    if args.file:
        blocks = args.file.read_text().split("\n\n")
        sequences = [tuple(line.partition(" => ")[0] for line in block.splitlines()) for block in blocks]
    if args.file and args.write:
        traces = map(zip, sequences, player.play("Kubernetes", sequences))
        args.file.write_text("\n".join("".join(f"{step} => {state}\n" for step, state in it) for it in traces))
        return 0
    unexplained = compare(player, sequences)
    if args.shrink:
        shrink(player, unexplained)
    return int(len(unexplained) > MAX_DIFFERING_SHARE * len(sequences))


if __name__ == "__main__":
    sys.exit(main())
