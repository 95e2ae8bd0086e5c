//! Finds a file system that the machine is configured to mount, and has not mounted.
//!
//! Devices are compared instead of reading the mount table, in which systemd's `ReadWritePaths=` makes a bare
//! mount point look mounted. Bind mounts may keep the device, so they are not judged.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Returns a mount point at or above `directory` that lacks its mount, and the file below `etc` that declares
/// it. Blocks.
pub(crate) fn missing(directory: &Path, etc: &Path) -> Option<(PathBuf, PathBuf)> {
    let directory = directory.canonicalize().ok()?;
    let device = |path: &Path| Some(fs::metadata(path).ok()?.dev());
    declared(etc).into_iter().find(|(point, _)| {
        point.canonicalize().is_ok_and(|point| {
            directory.starts_with(&point) && point.parent().is_some_and(|it| device(it) == device(&point))
        })
    })
}

/// The mount points of fstab and of systemd's mount units, each with its file.
fn declared(etc: &Path) -> Vec<(PathBuf, PathBuf)> {
    let mut all = Vec::new();
    let mut add = |point: &str, options: &str, file: &Path| {
        if point.starts_with('/') && !options.split(',').any(|option| matches!(option, "bind" | "rbind")) {
            all.push((point.into(), file.to_owned()));
        }
    };
    let fstab = etc.join("fstab");
    for line in fs::read_to_string(&fstab).unwrap_or_default().lines() {
        let mut fields = line.split_whitespace().take_while(|field| !field.starts_with('#'));
        let point = fields.nth(1).unwrap_or_default().replace(r"\040", " ");
        add(&point, fields.nth(1).unwrap_or_default(), &fstab);
    }
    let units = fs::read_dir(etc.join("systemd/system")).into_iter().flatten().flatten().map(|it| it.path());
    for unit in units.filter(|path| path.extension().is_some_and(|it| it == "mount")) {
        let text = fs::read_to_string(&unit).unwrap_or_default();
        let value = |name| {
            let mut settings = text.lines().filter_map(|line| line.split_once('='));
            settings.rfind(|(key, _)| key.trim() == name).map_or("", |(_, value)| value.trim())
        };
        add(value("Where"), value("Options"), &unit);
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_declared_mount_point_on_the_device_of_its_parent_is_missing() {
        for (file, text, is_missing) in [
            ("fstab", r"nas:/export DIR/the\040share nfs nofail 0 0", true),
            ("fstab", r"#nas:/export DIR/the\040share nfs nofail 0 0", false),
            ("fstab", r"/srv DIR/the\040share none rw,bind 0 0", false),
            ("fstab", "/dev/a / ext4 defaults\n\n/dev/b DIR/systemd ext4 defaults", false),
            ("systemd/system/share.mount", "[Mount]\nWhere = DIR/the share\nType=nfs", true),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let (etc, point) = (dir.path(), dir.path().join("the share"));
            fs::create_dir_all(point.join("archive")).unwrap();
            fs::create_dir_all(etc.join("systemd/system")).unwrap();
            fs::write(etc.join(file), text.replace("DIR", etc.to_str().unwrap())).unwrap();
            let expected = is_missing.then(|| (point.clone(), etc.join(file)));
            assert_eq!(missing(&point, etc), expected, "{text}");
            assert_eq!(missing(&point.join("archive"), etc), expected, "{text}");

            fs::write(etc.join("fstab"), "proc /proc proc defaults").unwrap();
            assert_eq!(missing(Path::new("/proc"), etc), None);
        }
    }
}
