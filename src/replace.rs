//! Replaces users' files. Readers see the old content or the new one, and a write that fails leaves the old one.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// The permissions of a new file, before the umask.
const DEFAULT_MODE: u32 = 0o666;
/// The most symbolic links in a row that Linux follows.
const MAX_LINKS: usize = 40;

/// Creates or replaces a file, by renaming a temporary one. The file keeps its owner and permissions, and links to it stay.
///
/// A pipe, a device or an open descriptor such as `/dev/stdout` is simply written to. A file that no rename can replace, such as a mount
/// point, is overwritten.
pub(crate) fn file(path: &Path, content: &[u8]) -> io::Result<()> {
    replace(path, content, None)
}

/// Does what [`file()`] does, but a new file gets these permissions, whatever the umask is.
pub(crate) fn file_with_mode(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    replace(path, content, Some(mode))
}

/// Fails if the folder for a file does not exist.
pub(crate) fn check_folder(path: &Path) -> io::Result<()> {
    match folder_of(path) {
        folder if folder.exists() => Ok(()),
        folder => Err(io::Error::new(
            io::ErrorKind::NotFound,
            format!("there is no folder {}", folder.display()),
        )),
    }
}

fn replace(path: &Path, content: &[u8], mode: Option<u32>) -> io::Result<()> {
    let Some(target) = follow_links(path) else {
        return fs::write(path, content);
    };
    match fs::metadata(&target) {
        Ok(old) if old.is_file() => replace_existing(&target, &old, content),
        Ok(_) => fs::write(path, content),
        Err(error) if error.kind() == io::ErrorKind::NotFound => create(&target, content, mode),
        Err(error) => Err(error),
    }
}

fn create(path: &Path, content: &[u8], mode: Option<u32>) -> io::Result<()> {
    check_folder(path)?;
    let new = temporary_beside(path, mode.unwrap_or(DEFAULT_MODE))?;
    if let Some(mode) = mode {
        new.as_file().set_permissions(Permissions::from_mode(mode))?;
    }
    fill(new.as_file(), content)?;
    new.persist(path).map(drop).map_err(|failed| failed.error)
}

fn replace_existing(path: &Path, old: &Metadata, content: &[u8]) -> io::Result<()> {
    // A rename would also replace a file that is protected against writing.
    let writable = File::options().write(true).open(path)?;
    if let Some(new) = successor(path, old) {
        fill(new.as_file(), content)?;
        if new.persist(path).is_ok() {
            return Ok(());
        }
    }
    overwrite(&writable, fs::read(path).ok(), content)
}

/// Makes an empty file that can take the place of an old one, if that is possible.
fn successor(path: &Path, old: &Metadata) -> Option<NamedTempFile> {
    // The other hard links would keep the old content.
    if old.nlink() > 1 {
        return None;
    }
    let new = temporary_beside(path, 0o600).ok()?;
    fchown(new.as_file(), Some(old.uid()), Some(old.gid())).ok()?;
    new.as_file().set_permissions(old.permissions()).ok()?;
    Some(new)
}

/// Makes a file that is removed again unless it is renamed.
fn temporary_beside(path: &Path, mode: u32) -> io::Result<NamedTempFile> {
    // Opened here, because the library's errors would name the temporary file.
    let open = |name: &Path| {
        use std::os::unix::fs::OpenOptionsExt as _;
        File::options().write(true).create_new(true).mode(mode).open(name)
    };
    tempfile::Builder::new()
        .prefix(".ackdrop-")
        .make_in(folder_of(path), open)
}

fn fill(mut file: &File, content: &[u8]) -> io::Result<()> {
    file.write_all(content)?;
    file.sync_all()
}

/// Writes over a file's bytes. They stay allocated, so the old content can be put back even if the disk is full.
fn overwrite(file: &File, old: Option<Vec<u8>>, content: &[u8]) -> io::Result<()> {
    let written = file.write_all_at(content, 0);
    if let (Err(_), Some(old)) = (&written, old) {
        // The first error is the one to report.
        let _ = file.set_len(old.len() as u64).and_then(|()| file.write_all_at(&old, 0));
    }
    written.and_then(|()| file.set_len(content.len() as u64))
}

/// Returns the path behind all symbolic links, which need not exist; none if they lead to an open descriptor or in a circle.
fn follow_links(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..=MAX_LINKS {
        let folder = folder_of(&path);
        let has_descriptors = |real: PathBuf| real.starts_with("/proc") || real == Path::new("/dev/fd");
        if folder.canonicalize().is_ok_and(has_descriptors) {
            return None;
        }
        match fs::read_link(&path) {
            Ok(next) => path = folder.join(next),
            Err(_) => return Some(path),
        }
    }
    None
}

fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File, Permissions};
    use std::io::{self, Read as _};
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _, PermissionsExt as _, symlink};
    use std::path::Path;

    use super::file;

    fn text(path: &Path) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn a_reader_keeps_the_old_content_and_the_file_keeps_its_permissions_and_links() {
        let folder = tempfile::tempdir().unwrap();
        let (real, link) = (folder.path().join("real"), folder.path().join("link"));
        symlink("real", &link).unwrap();
        file(&link, b"one, and longer").unwrap();
        fs::set_permissions(&real, Permissions::from_mode(0o640)).unwrap();
        let reader = File::open(&real).unwrap();
        file(&link, b"two").unwrap();
        assert_eq!(io::read_to_string(reader).unwrap(), "one, and longer");
        assert!(link.is_symlink());
        assert_eq!(text(&real), "two");
        assert_eq!(fs::metadata(&real).unwrap().mode() & 0o777, 0o640);
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 2, "nothing else is left");
    }

    #[test]
    fn a_new_file_has_the_usual_permissions() {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["usual", "new"].map(|name| folder.path().join(name));
        fs::write(&paths[0], "").unwrap();
        file(&paths[1], b"").unwrap();
        let [usual, new] = paths.map(|path| fs::metadata(path).unwrap().mode());
        assert_eq!(new, usual);
    }

    #[test]
    fn a_file_that_a_rename_cannot_replace_is_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let [path, twin] = ["file", "twin"].map(|name| folder.path().join(name));
        file(&path, b"one, and longer").unwrap();
        fs::set_permissions(&folder, Permissions::from_mode(0o555)).unwrap();
        file(&path, b"two").unwrap();
        fs::set_permissions(&folder, Permissions::from_mode(0o755)).unwrap();
        assert_eq!(text(&path), "two");
        fs::hard_link(&path, &twin).unwrap();
        file(&path, b"3").unwrap();
        assert_eq!(text(&twin), "3");
    }

    #[test]
    fn a_pipe_and_an_open_descriptor_are_written_to() {
        let folder = tempfile::tempdir().unwrap();
        let [pipe, log] = ["pipe", "log"].map(|name| folder.path().join(name));
        let made = std::process::Command::new("mkfifo").arg(&pipe).status();
        assert!(made.unwrap().success());
        // A pipe opened for reading and writing does not block, and keeps the text until it is read.
        let mut reader = File::options().read(true).write(true).open(&pipe).unwrap();
        file(&pipe, b"three").unwrap();
        assert!(fs::metadata(&pipe).unwrap().file_type().is_fifo());
        let mut read = [0; 5];
        reader.read_exact(&mut read).unwrap();
        assert_eq!(&read, b"three");

        let redirected = File::create(&log).unwrap();
        file(format!("/dev/fd/{}", redirected.as_raw_fd()).as_ref(), b"four").unwrap();
        assert_eq!(redirected.metadata().unwrap().len(), 4);
    }

    #[test]
    fn what_cannot_be_written_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let message = file(&folder.path().join("none/junit.xml"), b"x").unwrap_err();
        let message = message.to_string();
        assert!(
            message.starts_with("there is no folder ") && message.ends_with("/none"),
            "{message}"
        );
        let circle = folder.path().join("circle");
        symlink("circle", &circle).unwrap();
        assert!(file(folder.path(), b"x").is_err() && file(&circle, b"x").is_err());
    }
}
