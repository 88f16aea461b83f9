//! The ways to confine a real program, and the event that tells the user which one is in force.

use squall_sandbox::landlock::unrestricted_operations;

/// How a supervisor confines its programs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Confinement {
    /// Each pod has its own namespaces.
    Namespaces,
    /// Programs run on the host, and Landlock restricts their file access.
    Landlock {
        /// The reason why namespaces are unavailable.
        reason: String,
    },
    /// Programs run with all of the user's privileges, at the user's request.
    Unconfined,
}

impl Confinement {
    /// Returns the message of the pod event that tells the user how the program is confined.
    pub fn describe(&self) -> String {
        match self {
            Self::Namespaces => "The program is confined by namespaces: it sees system directories, the files of its \
                                 image and its volumes"
                .to_owned(),
            Self::Landlock { reason } => {
                let unrestricted = [vec!["the network"], unrestricted_operations()].concat().join(", ");
                format!(
                    "The program is confined by Landlock: it reads system directories and the project, writes to its \
                     volumes and $TMPDIR, and has to listen at $POD_IP and $PORT. \
                     Not restricted: {unrestricted}. {reason}"
                )
            }
            Self::Unconfined => "The program is a plain process with your rights, and has to listen at $POD_IP and \
                                 $PORT: the cluster has --process-images plain"
                .to_owned(),
        }
    }
}
