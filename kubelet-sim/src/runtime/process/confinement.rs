//! The ways to confine a real program, and the event that tells the user which one is in force.

use crate::keeper::landlock::unrestricted_operations;

/// How a keeper confines its programs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Confinement {
    /// Each pod has its own namespaces.
    Namespaces,
    /// Programs run on the machine, and Landlock restricts their access to files.
    Landlock {
        /// Why there are no namespaces.
        reason: String,
    },
    /// Programs have all of the user's rights, because the user asked for that.
    Unconfined,
}

impl Confinement {
    /// Returns the message of the pod's event.
    pub fn describe(&self) -> String {
        match self {
            Self::Namespaces => "The program is confined by namespaces: it sees system directories, the files of its \
                                 image and its volumes"
                .to_owned(),
            Self::Landlock { reason } => {
                let unrestricted = [vec!["the network"], unrestricted_operations()].concat().join(", ");
                format!(
                    "The program is confined by Landlock: it reads system directories and the project, writes to its \
                     volumes and $TMPDIR, and has to listen at $POD_IP and $PORT. Not restricted: {unrestricted}. {reason}"
                )
            }
            Self::Unconfined => "The program is a plain process with your rights, and has to listen at $POD_IP and \
                                 $PORT: the cluster has --process-images plain"
                .to_owned(),
        }
    }
}
