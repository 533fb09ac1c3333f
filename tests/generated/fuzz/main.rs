//! Fuzzes all parsers of outside bytes with broken input. None may panic, and none may take more than linear time.
//!
//! Usage: `tests/generated/fuzz/run [--target NAME] [--seed N] [--cases N] [--seconds N]`. The run prints its seed, and for each failure the
//! arguments that repeat it.

mod input;
mod targets;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use input::Mutator;
use targets::{TARGETS, Target};

/// The default duration of the whole run, in seconds.
const USUAL_SECONDS: u64 = 60;
/// The number of inputs per target whose running time is measured at growing lengths.
const GROWN: u64 = 40;
/// The first length of a growing input, in bytes. The second and third are four times as long as the one before.
const SMALL: usize = 8 << 10;
/// The largest allowed ratio of the times for four times as many bytes. Linear time gives 4, quadratic time 16.
const MOST_GROWTH: f64 = 9.0;
/// Shorter times are ignored, because they depend more on the machine than on the code.
const MEASURED: Duration = Duration::from_millis(2);

struct Options {
    seed: u64,
    cases: Option<u64>,
    seconds: u64,
    names: Vec<String>,
}

fn options() -> Result<Options, String> {
    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let mut options = Options {
        seed: u64::from(now.subsec_nanos()) << 20,
        cases: None,
        seconds: USUAL_SECONDS,
        names: Vec::new(),
    };
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        let mut number = || {
            let value = arguments.next().unwrap_or_default();
            value
                .parse()
                .map_err(|_| format!("{argument} needs a number, not `{value}`"))
        };
        match argument.as_str() {
            "--seed" => options.seed = number()?,
            "--cases" => options.cases = Some(number()?),
            "--seconds" => options.seconds = number()?,
            "--target" => options.names.extend(arguments.next()),
            _ => return Err(format!("{argument} is none of --target, --seed, --cases, --seconds")),
        }
    }
    Ok(options)
}

fn main() -> ExitCode {
    let options = match options() {
        Ok(options) => options,
        Err(message) => {
            say(&message);
            return ExitCode::from(2);
        }
    };
    let is_wanted =
        |target: &&Target| options.names.is_empty() || options.names.iter().any(|n| target.name.contains(n));
    let targets: Vec<&Target> = TARGETS.iter().filter(is_wanted).collect();
    let time_per_target = Duration::from_secs(options.seconds) / u32::try_from(targets.len().max(1)).unwrap_or(1);
    let (mut passed, mut failed) = (0, 0);
    for target in targets {
        match run(target, &options, time_per_target) {
            Ok(cases) => {
                passed += 1;
                say(&format!("ok   {}: {cases} cases, --seed {}", target.name, options.seed));
            }
            Err(why) => {
                failed += 1;
                say(&format!("FAIL {}: {why}", target.name));
            }
        }
    }
    say(&format!("{passed} passed, {failed} failed"));
    ExitCode::from(u8::from(failed > 0))
}

/// Runs one target and returns the number of cases.
fn run(target: &Target, options: &Options, time_limit: Duration) -> Result<u64, String> {
    let begun = Instant::now();
    let mutator = Mutator::new(target);
    let goes_on = |case| match options.cases {
        Some(cases) => case < cases,
        None => begun.elapsed() < time_limit,
    };
    let growing_cases = if options.cases.is_some_and(|cases| cases < GROWN) {
        0
    } else {
        GROWN
    };
    for case in 0..growing_cases {
        let seed = options.seed.wrapping_add(case);
        grow(target, &mutator, seed)?;
    }
    let mut case = 0;
    while goes_on(case) {
        let seed = options.seed.wrapping_add(case);
        let input = mutator.input(seed);
        if catch_unwind(AssertUnwindSafe(|| (target.run)(&input))).is_err() {
            return Err(format!(
                "a panic; again: --target {} --seed {seed} --cases 1\n{}",
                target.name,
                input.escape_ascii()
            ));
        }
        case += 1;
    }
    Ok(case)
}

/// Checks that the running time grows at most linearly with the length of an input.
fn grow(target: &Target, mutator: &Mutator, seed: u64) -> Result<(), String> {
    let inputs = [SMALL, 4 * SMALL, 16 * SMALL].map(|length| mutator.grown(seed, length));
    let mut times = [Duration::MAX; 3];
    // One measurement proves little: a parser may look into an input only from some length on, and other programs disturb the caches. Code
    // that is really slow is slow every time.
    for _ in 0..8 {
        for step in 0..2 {
            for index in [step, step + 1] {
                times[index] = times[index].min(time(target, &inputs[index]));
            }
            let [short, long] = [times[step], times[step + 1]];
            if long < MEASURED || long.as_secs_f64() <= MOST_GROWTH * short.as_secs_f64() {
                return Ok(());
            }
        }
    }
    let start = &inputs[0][..inputs[0].len().min(400)];
    Err(format!(
        "{} bytes and four times as many each time take {times:?}; again: --target {} --seed {seed}\n{} …",
        inputs[0].len(),
        target.name,
        start.escape_ascii()
    ))
}

fn time(target: &Target, input: &[u8]) -> Duration {
    let begun = used();
    (target.run)(input);
    used().saturating_sub(begun)
}

/// Returns the CPU time of this thread, or the elapsed time on systems other than Linux.
fn used() -> Duration {
    static BEGUN: LazyLock<Instant> = LazyLock::new(Instant::now);
    // Linux updates the value when it schedules.
    std::thread::yield_now();
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let nanoseconds = schedstat.split(' ').next().and_then(|number| number.parse().ok());
    nanoseconds.map_or_else(|| BEGUN.elapsed(), Duration::from_nanos)
}

#[expect(clippy::print_stdout, reason = "the report of a test without libtest")]
fn say(line: &str) {
    println!("{line}");
}
