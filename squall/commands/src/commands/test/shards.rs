//! `--shard` and `--merge`: a test that is split over several machines.

use squall_ctl_commands::cli::Shard;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line, line_error};
use squall_manifest_files::boundary::Boundary;
use squall_manifest_model::Model;
use squall_manifest_test::report::visible;
use squall_manifest_test::{Cache, Options, Sharding, select_shard};

use super::{progress, usage_error};
use crate::cli::{TestArgs, TestBackend};

/// Opens the directory that `--results` or `--merge` names.
pub fn open(args: &TestArgs, boundary: &Boundary) -> Result<Sharding, Failure> {
    let sharding = match (&args.results, &args.merge) {
        (None, None) => return Ok(Sharding::None),
        _ if args.backend == TestBackend::Processes => {
            return Err(Failure::usage(
                "test",
                "only simulations can be split into shards; remove --backend processes",
            ));
        }
        (Some(directory), _) => Cache::of_shard(directory, boundary).map(Sharding::Shard),
        (None, Some(directory)) => Cache::of_shards(directory, boundary).map(Sharding::Merge),
    };
    sharding.map_err(|error| {
        usage_error(format!("{error:#}; keep the results of shards in a directory outside the project"))
    })
}

/// Makes the runs of one shard. It never fails, because CI would then skip the merge, which repeats any run that went wrong.
pub async fn run(shard: Shard, models: Vec<Model>, options: Options) {
    let all = models.len();
    let models = select_shard(models, shard.number % shard.total, shard.total);
    // The merge may write an HTML report.
    let options = Options { keeps_timelines: true, announces_errors: false, ..options };
    let outcome = squall_manifest_test::test(models, &options, None, progress::print).await;
    outcome.warnings.iter().for_each(|warning| line_error(&visible(&format!("warning: {warning}"))));
    let (Shard { number, total }, own) = (shard, outcome.targets.len());
    line(&format!("shard {number}/{total} has simulated {own} of {all} targets; --merge gives the verdict"));
}
