//! The key-by-key difference between two hives, so that a store writes only what changed.
//!
//! Related hives share the keys that neither has changed, and shared subtrees are skipped. The cost
//! depends on the change and its neighbours, not on the size of the hive.

use crate::hive::{Hive, Node};
use crate::name;

/// One key that differs between an older and a newer hive. The path is spelled as in the key's
/// hive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
    /// The key is new, or its name, values or last write time differ. Its subkeys are listed
    /// separately.
    Put {
        /// The path in the newer hive.
        path: String,
    },
    /// The key is not in the newer hive. Its subkeys are listed separately.
    Removed {
        /// The path in the older hive.
        path: String,
    },
}

impl Hive {
    /// The per-key changes that turn this hive into `newer`, parents before subkeys.
    pub fn diff(&self, newer: &Hive) -> Vec<Difference> {
        let mut differences = Vec::new();
        diff_keys(&self.root, &newer.root, String::new(), &mut differences);
        differences
    }

    /// Same result as `self == other`, provided that the two `earlier` hives are equal. It is much
    /// faster if they are recent versions of `self` and `other`, because only the keys that have
    /// changed since then are compared.
    pub fn eq_since(&self, other: &Hive, earlier: [&Hive; 2]) -> bool {
        self.bytes() == other.bytes()
            && keys_eq_since(&self.root, &other.root, earlier.map(|hive| &*hive.root))
    }
}

fn keys_eq_since(left: &Node, right: &Node, earlier: [&Node; 2]) -> bool {
    let Node { name, last_write, values, keys } = left;
    *name == right.name
        && *last_write == right.last_write
        && values.eq_since(&right.values, earlier.map(|node| &node.values))
        && keys.eq_since_by(&right.keys, earlier.map(|node| &node.keys), |left, right, earlier| {
            let Some(earlier) = earlier else { return left == right };
            let (left_name, left_subkey) = left;
            let (right_name, right_subkey) = right;
            left_name == right_name && keys_eq_since(left_subkey, right_subkey, earlier)
        })
}

fn diff_keys(old: &Node, new: &Node, path: String, differences: &mut Vec<Difference>) {
    if std::ptr::eq(old, new) {
        return;
    }

    if old.name != new.name || old.last_write != new.last_write || old.values != new.values {
        differences.push(Difference::Put { path: path.clone() });
    }

    let changed = old.keys.diff(&new.keys);
    for (old_child, child) in &changed {
        if let (Some(removed), None) = (old_child, child) {
            let path = child_path(&path, removed);
            list_subtree(removed, path, differences, |path| Difference::Removed { path });
        }
    }

    for (old_child, child) in changed {
        let Some(child) = child else { continue };
        let path = child_path(&path, child);
        match old_child {
            Some(old_child) => diff_keys(old_child, child, path, differences),
            None => list_subtree(child, path, differences, |path| Difference::Put { path }),
        }
    }
}

fn list_subtree(
    node: &Node,
    path: String,
    differences: &mut Vec<Difference>,
    difference: fn(String) -> Difference,
) {
    differences.push(difference(path.clone()));
    for child in node.keys.values() {
        list_subtree(child, child_path(&path, child), differences, difference);
    }
}

fn child_path(parent: &str, child: &Node) -> String {
    let mut path = parent.to_owned();
    name::push(&mut path, &child.name);
    path
}
