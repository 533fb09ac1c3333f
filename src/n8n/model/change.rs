//! What was changed in a workflow so that it runs without its owner's accounts.

use std::fmt;

/// A change, and the node that it was made to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The name of the node.
    pub node: String,
    pub(crate) kind: ChangeKind,
    /// Whether the node may keep a second run from repeating a write.
    pub(crate) is_guard: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ChangeKind {
    /// It was given an item, instead of being run.
    Sampled(String),
    /// A fork that led away from the writes was made to lead there.
    Forced,
    /// Parameters that the author had emptied were filled.
    Filled(Vec<String>),
    /// n8n does not check the value of this mapped column.
    Unchecked(String),
    /// Its items get the files that they lack.
    GivenFiles,
    /// It loads its items as text, because it fails with what it should load.
    LoadsItems(String),
    /// It was replaced by OpenAI's model.
    MockedModel(String),
    /// Its error is passed on, and ends nothing.
    ContinueOnError(String),
    /// It makes its call, and gives a sample item because it cannot read the mock's response.
    Completed(String),
    /// It writes sample values, because it fails with those of its expressions.
    FixedValues(String),
    /// An agent calls tools by the model's own means, and not by a format in its prompt.
    UsesTools,
    /// It does nothing.
    LeftOut(String),
    /// It waits for a moment only.
    Shortened,
    /// It sweeps claims of any age.
    WithoutAgeLimit,
    /// It is started, because nothing else starts the workflow.
    Started,
    /// An agent calls the tools that it offered.
    CallsTools,
    /// It calls its own workflow, because the one that it names was not given.
    CallsItself,
    /// The error workflow with this id was not given. The change's node is the workflow.
    WithoutErrorWorkflow(String),
    /// It gets its approval at once.
    Approved,
    /// Its own proxy was removed.
    WithoutProxy,
    /// A memory for chats that needs a server was replaced by n8n's own.
    Remembers,
}

impl Change {
    pub(crate) fn new(node: &str, kind: ChangeKind) -> Self {
        Self {
            node: node.to_owned(),
            kind,
            is_guard: false,
        }
    }

    /// Returns whether the node did not run, or its error was passed over.
    pub(crate) fn replaces_node(&self) -> bool {
        matches!(
            self.kind,
            ChangeKind::Sampled(_) | ChangeKind::LeftOut(_) | ChangeKind::ContinueOnError(_)
        )
    }

    /// Returns whether the changed node may have been what keeps the workflow from doing something twice.
    #[must_use]
    pub fn may_be_guard(&self) -> bool {
        self.is_guard
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\" ", crate::terminal::printable(&self.node))?;
        let guard = if self.is_guard {
            ". It may be the guard against doing things twice"
        } else {
            ""
        };
        match &self.kind {
            ChangeKind::Sampled(why) => write!(f, "was given a sample item, because {}", why.trim_end_matches('.')),
            ChangeKind::Forced => {
                f.write_str("led away from the writes, or round in a circle, and was forced to go on")
            }
            ChangeKind::Filled(fields) => write!(f, "had nothing usable in {}, which was filled", fields.join(", ")),
            ChangeKind::Unchecked(column) => write!(
                f,
                "takes any value for {}, because n8n rejected the sample",
                crate::terminal::printable(column)
            ),
            ChangeKind::GivenFiles => f.write_str("was given sample files, because its items had none"),
            ChangeKind::LoadsItems(error) => write!(
                f,
                "loads its items as text, because it failed: {}",
                error.trim_end_matches('.')
            ),
            ChangeKind::MockedModel(why) => write!(
                f,
                "was replaced by OpenAI's mock, because {}",
                why.trim_end_matches('.')
            ),
            ChangeKind::ContinueOnError(error) => write!(
                f,
                "goes on after an error, because it always ends with one: {}",
                error.trim_end_matches('.')
            ),
            ChangeKind::Completed(error) => write!(
                f,
                "makes its call and then gives a sample item, because it cannot read the mock's response: {error}"
            ),
            ChangeKind::FixedValues(error) => write!(
                f,
                "writes sample values in place of its expressions, because it failed: {}",
                error.trim_end_matches('.')
            ),
            ChangeKind::UsesTools => f.write_str("runs as a Tools Agent, so that the mocked model calls its tools"),
            ChangeKind::LeftOut(why) => write!(f, "was left out, because {}", why.trim_end_matches('.')),
            ChangeKind::Shortened => f.write_str("waits for 10 ms only"),
            ChangeKind::WithoutAgeLimit => f.write_str("takes claims of any age"),
            ChangeKind::Started => f.write_str("is started by hand, because the file has no trigger"),
            ChangeKind::CallsTools => f.write_str("waits for others to call its tools, so an agent calls them"),
            ChangeKind::CallsItself => {
                f.write_str("calls its own workflow, because the one that it names was not given")
            }
            ChangeKind::WithoutErrorWorkflow(id) => {
                write!(f, "ran without its error workflow {id}, which was not given")
            }
            ChangeKind::Approved => f.write_str("gets a person's response at once"),
            ChangeKind::WithoutProxy => f.write_str("does not use its own proxy, which leads to the real service"),
            ChangeKind::Remembers => f.write_str("remembers only within one execution"),
        }?;
        f.write_str(guard)
    }
}
