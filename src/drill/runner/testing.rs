//! Plays a history that no scenario produces.

use super::playback::Playback;
use super::preparation;
use super::session::{Pace, Session};
use crate::drill::observed::Run;
use crate::drill::options::DrillOptions;
use crate::drill::scenario::History;
use crate::drill::verdict::Baseline;

/// Runs the baseline, and then plays any history.
pub(crate) async fn play_alone(options: &DrillOptions, history: History) -> (Baseline, Run) {
    let ((session, stream), pace) = (Session::open(options).await.unwrap(), Pace::of(options));
    let play = async {
        let (baseline, _) = preparation::baseline(&session, pace, &drop).await.unwrap();
        let run = super::executor::play(&session, &baseline, Playback::from(history), pace).await;
        (baseline, run.unwrap())
    };
    tokio::select! {
        error = session.recorder.follow(stream) => panic!("{error}"),
        played = play => played,
    }
}
