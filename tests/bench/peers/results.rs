//! Measures servers in turns, and compares their figures.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::time::Duration;

use crate::load::{self, Load, Until, median};
use crate::server::Server;

/// A server under load.
pub(crate) struct Case<'s> {
    /// The work that is compared, and its requests.
    pub(crate) work: (&'static str, Load),
    pub(crate) server: &'s Server,
    pub(crate) to: SocketAddr,
}

/// The results of one round.
#[derive(Clone, Copy)]
pub(crate) struct Figures {
    pub(crate) per_second: f64,
    pub(crate) cpu_micros: f64,
    pub(crate) median_micros: f64,
}

/// The figures of all rounds, by work and server.
#[derive(Default)]
pub(crate) struct Results(BTreeMap<(&'static str, &'static str), Vec<Figures>>);

impl Results {
    /// Measures each case once in every round.
    pub(crate) async fn measure(
        &mut self,
        cases: &mut [Case<'_>],
        rounds: usize,
        warm_up: Duration,
        duration: Duration,
    ) -> Result<(), Box<dyn Error>> {
        for _ in 0..rounds {
            for case in &*cases {
                let (work, server) = (case.work.0, case.server.name);
                let figures = case.measure(warm_up, duration).await;
                let figures = figures.map_err(|error| format!("{work} by {server}: {error}"))?;
                self.0.entry((work, server)).or_default().push(figures);
            }
            // So that no server always follows the same other.
            cases.reverse();
        }
        Ok(())
    }

    pub(crate) fn has(&self, work: &'static str, server: &'static str) -> bool {
        self.0.contains_key(&(work, server))
    }

    pub(crate) fn median(&self, work: &'static str, server: &'static str, figure: fn(&Figures) -> f64) -> f64 {
        median(self.0[&(work, server)].iter().map(figure))
    }

    /// Divides the first server's figure by the second's. It does so within each round, because the machine's speed changes between them.
    pub(crate) fn ratio(&self, work: &'static str, servers: [&'static str; 2], figure: fn(&Figures) -> f64) -> f64 {
        let [own, other] = servers.map(|server| self.0[&(work, server)].iter().map(figure));
        median(own.zip(other).map(|(own, other)| own / other))
    }

    /// Writes the medians as a table.
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<()> {
        writeln!(
            out,
            "\n| work | server | per second | CPU of each | median time |\n| --- | --- | ---: | ---: | ---: |"
        )?;
        for (work, server) in self.0.keys().copied() {
            let figures: [fn(&Figures) -> f64; 3] = [|f| f.per_second, |f| f.cpu_micros, |f| f.median_micros];
            let [rate, cpu, time] = figures.map(|figure| self.median(work, server, figure));
            writeln!(out, "| {work} | {server} | {rate:.0} | {cpu:.0} µs | {time:.0} µs |")?;
        }
        Ok(())
    }
}

impl Case<'_> {
    async fn measure(&self, warm_up: Duration, duration: Duration) -> io::Result<Figures> {
        let load = self.work.1;
        if !warm_up.is_zero() {
            load::send(load, self.to, Until::Elapsed(warm_up)).await?;
        }
        let before = self.server.cpu()?;
        let answered = load::send(load, self.to, Until::Elapsed(duration)).await?;
        let cpu = self.server.cpu()? - before;
        Ok(Figures {
            per_second: answered.count as f64 / answered.time.as_secs_f64(),
            cpu_micros: cpu.as_secs_f64() * 1e6 / answered.count as f64,
            median_micros: answered.median.as_secs_f64() * 1e6,
        })
    }
}
