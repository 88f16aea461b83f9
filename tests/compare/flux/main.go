// Compares the objects that Squall computes for generated Flux Kustomizations with those of Flux's own library.
//
// Usage: go run . [-count N] [-seed N] SQUALL
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fluxcd/pkg/kustomize"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func main() {
	count := flag.Uint64("count", 200, "the number of repositories")
	first := flag.Uint64("seed", 0, "the seed of the first repository")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: go run . [-count N] [-seed N] SQUALL")
	}
	agreed := uint64(0)
	for seed := *first; seed < *first+*count; seed++ {
		if err := compare(flag.Arg(0), generate(seed)); err != nil {
			fmt.Printf("seed %d: %v\n", seed, err)
		} else {
			agreed++
		}
	}
	fmt.Printf("%d of %d Kustomizations agree\n", agreed, *count)
	if agreed != *count {
		os.Exit(1)
	}
}

// compare keeps the repository if the results differ.
func compare(squall string, files map[string]string) error {
	root, err := os.MkdirTemp("", "flux")
	if err != nil {
		return err
	}
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			return err
		}
	}
	// Squall goes first, because Flux edits the files.
	ours, ourErr := objectsOfSquall(squall, root)
	theirs, theirErr := objectsOfFlux(root, files[ownerFile])
	if err := errors.Join(ourErr, theirErr); err != nil {
		return fmt.Errorf("%s: %w", root, err)
	}
	if len(theirs) == 0 || len(ours) != len(theirs) || without(theirs, ours) != "" {
		return fmt.Errorf("%s\nonly Squall:\n%s\nonly Flux:\n%s", root, without(ours, theirs), without(theirs, ours))
	}
	return os.RemoveAll(root)
}

func without(all, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(all), func(it string) bool { return slices.Contains(others, it) }), "\n")
}

// objectsOfSquall returns each deployed object as JSON with sorted keys, and the title of each pod. The objects of `--fixed`
// keep their variables, so only the titles show the substitution.
func objectsOfSquall(squall, root string) ([]string, error) {
	command := exec.Command(squall, "test", ".", "--offline", "--only=upgrade", "--fail-on=never", "--fixed=objects", "-ojson")
	command.Dir = root
	output, err := command.Output()
	var result struct{ Skipped []struct{ What string } }
	if err := errors.Join(err, yaml.Unmarshal(output, &result)); err != nil {
		return nil, fmt.Errorf("squall test: %w", err)
	}
	text, err := os.ReadFile(filepath.Join(root, "objects"))
	if err != nil {
		return nil, err
	}
	var objects []string
	for _, pod := range result.Skipped {
		objects = append(objects, pod.What)
	}
	for document := range strings.SplitSeq(string(text), "---\n") {
		object, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			return nil, err
		}
		if !strings.Contains(document, "kind: Kustomization") {
			objects = append(objects, string(object))
		}
	}
	return objects, nil
}

// objectsOfFlux generates the kustomization, builds it and substitutes the variables.
func objectsOfFlux(root, manifest string) ([]string, error) {
	var owner unstructured.Unstructured
	if err := yaml.Unmarshal([]byte(manifest), &owner); err != nil {
		return nil, err
	}
	directory := filepath.Join(root, "apps")
	if _, err := kustomize.NewGenerator(root, owner).WriteFile(directory); err != nil {
		return nil, err
	}
	built, err := kustomize.SecureBuild(root, directory, false)
	if err != nil {
		return nil, err
	}
	var objects []string
	for _, resource := range built.Resources() {
		object, err := resource.MarshalJSON()
		if err != nil {
			return nil, err
		}
		objects = append(objects, string(object))
		// This edits the resource in place.
		if _, err := kustomize.SubstituteVariables(context.Background(), nil, owner, resource); err != nil {
			return nil, err
		}
		if resource.GetKind() == "Pod" {
			objects = append(objects, "Pod "+resource.GetName())
		}
	}
	return objects, nil
}
