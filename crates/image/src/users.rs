//! Resolves user and group names with the text of an image's `/etc/passwd` and `/etc/group`, as containerd does.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::{Error, Result, excerpt};

/// The identity that a process runs with.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct User {
    pub uid: u32,
    pub gid: u32,
    /// The groups that list the user as a member, in ascending order.
    pub groups: Vec<u32>,
    /// `None` if `/etc/passwd` has no entry for the user.
    pub name: Option<String>,
    pub home: Option<String>,
}

/// The users and groups of an image.
pub struct Accounts {
    pub users: Vec<User>,
    groups: BTreeMap<String, u32>,
}

impl Accounts {
    /// Parses both files. Like the C library, it skips malformed lines.
    pub fn parse(passwd: &str, group: &str) -> Self {
        let mut groups = BTreeMap::new();
        let mut memberships = BTreeMap::<&str, BTreeSet<u32>>::new();
        for fields in rows(group) {
            let [name, _, gid, ref members @ ..] = fields[..] else { continue };
            let Ok(gid) = gid.parse() else { continue };
            groups.entry(name.to_owned()).or_insert(gid);
            for member in members.iter().flat_map(|members| members.split(',')) {
                memberships.entry(member).or_default().insert(gid);
            }
        }
        let users = rows(passwd).filter_map(|fields| {
            let [name, _, uid, gid, ..] = fields[..] else { return None };
            Some(User {
                uid: uid.parse().ok()?,
                gid: gid.parse().ok()?,
                groups: memberships.remove(name).into_iter().flatten().collect(),
                name: Some(name.to_owned()),
                home: fields.get(5).copied().filter(|home| !home.is_empty()).map(str::to_owned),
            })
        });
        Self { users: users.collect(), groups }
    }

    /// Resolves `USER` or `USER:GROUP`.
    pub fn resolve(&self, spec: &str) -> Result<User> {
        let missing = |name, file| Error::not_found(format!("\"{}\" is not in the image's {file}", excerpt(name)));
        let (name, group) = spec.split_once(':').unwrap_or((spec, ""));
        let uid = if name.is_empty() { Some(0) } else { name.parse().ok() };
        let is_match = |user: &&User| uid.map_or(user.name.as_deref() == Some(name), |uid| user.uid == uid);
        let mut user = match (self.users.iter().find(is_match), uid) {
            (Some(user), _) => user.clone(),
            (None, Some(uid)) => User { uid, ..User::default() },
            (None, None) => return Err(missing(name, "/etc/passwd").context("resolving the user")),
        };
        if !group.is_empty() {
            let gid = group.parse().ok().or_else(|| self.groups.get(group).copied());
            user.gid = gid.ok_or_else(|| missing(group, "/etc/group").context("resolving the group"))?;
        }
        Ok(user)
    }
}

fn rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    text.lines().map(str::trim).filter(|line| !line.starts_with('#')).map(|line| line.split(':').collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorKind;

    #[test]
    fn names_and_numbers_are_resolved() {
        let passwd = "root:x:0:0::/root:/bin/sh\nbroken\n#old:x:7:7\napp:x:101:102::/srv:/bin/false\n";
        let accounts = Accounts::parse(passwd, "staff:x:50:other,app\nssl:x:9:app\napp:x:102\n");
        for (spec, expected) in [
            ("", (0, 0, vec![], Some("/root"))),
            ("app", (101, 102, vec![9, 50], Some("/srv"))),
            ("101:staff", (101, 50, vec![9, 50], Some("/srv"))),
            ("7", (7, 0, vec![], None)),
            ("7:8", (7, 8, vec![], None)),
        ] {
            let user = accounts.resolve(spec).unwrap();
            assert_eq!((user.uid, user.gid, user.groups, user.home.as_deref()), expected, "{spec}");
        }
        for spec in ["nobody", "app:wheel", "4294967296", "-1"] {
            assert_eq!(accounts.resolve(spec).unwrap_err().kind(), ErrorKind::NotFound, "{spec}");
        }
    }
}
