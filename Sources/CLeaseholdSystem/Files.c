// Files and directories.

#include "Private.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#ifdef STATX_INO
#include <sys/sysmacros.h>
#endif
#include <unistd.h>

int32_t leasehold_open(const char *path, int32_t flags, uint32_t mode) {
    return leasehold_open_at(AT_FDCWD, path, flags, mode);
}

int32_t leasehold_open_anonymous(void) {
#ifndef LEASEHOLD_PORTABLE
    return (int32_t)checked(memfd_create("leasehold", MFD_CLOEXEC));
#else
    FILE *file = tmpfile();
    if (file == NULL) return -errno;
    int32_t result = (int32_t)checked(fcntl(fileno(file), F_DUPFD_CLOEXEC, 0));
    fclose(file);
    return result;
#endif
}

int32_t leasehold_open_at(int32_t directory, const char *path, int32_t flags, uint32_t mode) {
    int open_flags = O_CLOEXEC | (flags & leasehold_open_write ? O_RDWR : O_RDONLY);
    if (flags & leasehold_open_create) open_flags |= O_CREAT;
    if (flags & leasehold_open_exclusive) open_flags |= O_EXCL;
    if (flags & leasehold_open_truncate) open_flags |= O_TRUNC;
    if (flags & leasehold_open_append) open_flags |= O_APPEND;
    if (flags & leasehold_open_directory) open_flags |= O_DIRECTORY;
    return (int32_t)checked(openat(directory, path, open_flags, (mode_t)mode));
}

long leasehold_read_at(int32_t descriptor, void *buffer, size_t count, int64_t offset) {
    return checked(pread(descriptor, buffer, count, offset));
}

long leasehold_write_at(int32_t descriptor, const void *buffer, size_t count, int64_t offset) {
    return checked(pwrite(descriptor, buffer, count, offset));
}

int32_t leasehold_sync_data(int32_t descriptor) {
#ifdef __linux__
    return (int32_t)checked(fdatasync(descriptor));
#else
    return leasehold_sync(descriptor);
#endif
}

int32_t leasehold_sync(int32_t descriptor) {
#ifdef F_FULLFSYNC
    // On Darwin, fsync leaves the data in the cache of the drive. Network file systems offer nothing stronger.
    int32_t result = (int32_t)checked(fcntl(descriptor, F_FULLFSYNC));
    if (result != -ENOTSUP) return result;
#endif
    return (int32_t)checked(fsync(descriptor));
}

int32_t leasehold_truncate(int32_t descriptor, int64_t size) { return (int32_t)checked(ftruncate(descriptor, size)); }

int64_t leasehold_size(int32_t descriptor) {
    struct stat status;
    if (fstat(descriptor, &status) < 0) return -(int64_t)errno;
    return status.st_size;
}

int32_t leasehold_is_deleted(int32_t descriptor) {
    struct stat status;
    return fstat(descriptor, &status) == 0 && status.st_nlink == 0;
}

int32_t leasehold_is_private(int32_t descriptor) {
    struct stat status;
    return fstat(descriptor, &status) == 0 && (status.st_mode & S_IROTH) == 0;
}

int32_t leasehold_make_private(int32_t descriptor) {
    struct stat status;
    if (fstat(descriptor, &status) < 0) return -errno;
    if (!S_ISREG(status.st_mode) || (status.st_mode & S_IROTH) == 0) return 0;
    if (fchmod(descriptor, S_IRUSR | S_IWUSR) < 0) return -errno;
    // A file system without modes, such as a mounted bucket, may report success and change nothing.
    return leasehold_is_private(descriptor) ? 0 : -ENOTSUP;
}

int32_t leasehold_ownership_of(const char *path, leasehold_ownership *ownership) {
    struct stat status;
    if (lstat(path, &status) < 0) return errno == ENOENT ? 0 : -errno;
    *ownership = (leasehold_ownership){
        .is_link = S_ISLNK(status.st_mode),
        .is_own = status.st_uid == geteuid(),
        .is_of_root = status.st_uid == 0,
#ifdef __linux__
        // On macOS, all users have the same primary group.
        .is_of_own_group = status.st_gid == getegid(),
#endif
        .group_can_write = status.st_mode & S_IWGRP,
        .all_can_write = status.st_mode & S_IWOTH,
        .is_sticky = status.st_mode & S_ISVTX,
    };
    return 1;
}

int32_t leasehold_rename(const char *from, const char *to) { return (int32_t)checked(rename(from, to)); }

int32_t leasehold_rename_at(int32_t directory, const char *from, const char *to) {
    return (int32_t)checked(renameat(directory, from, directory, to));
}

int32_t leasehold_rename_without_replacing(const char *from, const char *to) {
#ifdef __linux__
    int32_t result = (int32_t)checked(renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE));
#else
    int32_t result = (int32_t)checked(renamex_np(from, to, RENAME_EXCL));
#endif
    if (result != -EINVAL && result != -ENOSYS && result != -ENOTSUP) return result;
    // Without support in the file system, a hard link has the same effect: it never replaces an existing file.
    result = (int32_t)checked(link(from, to));
    if (result == 0) return (int32_t)checked(unlink(from));
    if (result == -EEXIST) return result;
    // A mounted bucket has no hard links either, and says so with any error, even EIO. Only a file that appears between
    // these two calls could be replaced.
    struct stat status;
    result = (int32_t)checked(lstat(to, &status));
    if (result == 0) return -EEXIST;
    return result == -ENOENT ? leasehold_rename(from, to) : result;
}

long leasehold_link_target(const char *path, char *buffer, size_t capacity) {
    return checked(readlink(path, buffer, capacity));
}

int32_t leasehold_unlink(const char *path) { return (int32_t)checked(unlink(path)); }
int32_t leasehold_unlink_at(int32_t directory, const char *path) {
    return (int32_t)checked(unlinkat(directory, path, 0));
}

int32_t leasehold_make_directory(const char *path, uint32_t mode) { return (int32_t)checked(mkdir(path, (mode_t)mode)); }

int32_t leasehold_make_directory_at(int32_t directory, const char *path, uint32_t mode) {
    return (int32_t)checked(mkdirat(directory, path, (mode_t)mode));
}

int32_t leasehold_remove_directory(const char *path) { return (int32_t)checked(rmdir(path)); }

int32_t leasehold_kind(const char *path) {
    struct stat status;
    if (stat(path, &status) < 0) return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    return S_ISREG(status.st_mode) ? 1 : S_ISDIR(status.st_mode) ? 2 : 3;
}

int32_t leasehold_is_pipe(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

// Reads the device and the inode of a path, or of the descriptor if the path is NULL.
//
// It must not ask for timestamps. After that question, Linux gives the next write a new time, however soon it comes. So each
// sync of the journal would also have to write the inode.
static int identify(int descriptor, const char *path, dev_t *device, ino_t *inode) {
#ifdef STATX_INO
    struct statx brief;
    // For the inode alone, NFS would never ask its server.
    unsigned fields = STATX_INO | STATX_NLINK;
    if (statx(path ? AT_FDCWD : descriptor, path ? path : "", path ? 0 : AT_EMPTY_PATH, fields, &brief) == 0) {
        *device = makedev(brief.stx_dev_major, brief.stx_dev_minor);
        *inode = brief.stx_ino;
        return 0;
    }
    // Neither the kernel nor the system call filter of a container may know this call. Older filters return EPERM.
    if (errno != ENOSYS && errno != EPERM) return -1;
#endif
    struct stat status;
    if ((path ? stat(path, &status) : fstat(descriptor, &status)) < 0) return -1;
    *device = status.st_dev;
    *inode = status.st_ino;
    return 0;
}

int32_t leasehold_is_at(int32_t descriptor, const char *path) {
    dev_t open_device, found_device;
    ino_t open_inode, found_inode;
    // A network file system returns ESTALE for a file that another machine has deleted.
    if (identify(descriptor, NULL, &open_device, &open_inode) < 0) return errno == ESTALE ? 0 : -errno;
    if (identify(-1, path, &found_device, &found_inode) < 0) {
        return errno == ENOENT || errno == ENOTDIR || errno == ESTALE ? 0 : -errno;
    }
    return open_device == found_device && open_inode == found_inode;
}

int32_t leasehold_lock(int32_t descriptor) { return (int32_t)checked(flock(descriptor, LOCK_EX | LOCK_NB)); }

// s3fs reports 16 EiB, which would look like an error number. The limit of 4 EiB leaves room for callers to add sizes.
static int64_t bytes_of_blocks(uint64_t count, uint64_t block_size) {
    const uint64_t limit = UINT64_C(1) << 62;
    return (int64_t)(block_size != 0 && count > limit / block_size ? limit : count * block_size);
}

int64_t leasehold_volume_bytes(const char *path) {
    struct statvfs status;
    if (statvfs(path, &status) < 0) return -errno;
    return bytes_of_blocks(status.f_blocks, status.f_frsize);
}

int64_t leasehold_free_bytes(const char *path) {
    struct statvfs status;
    if (statvfs(path, &status) < 0) return -(int64_t)errno;
    return bytes_of_blocks(status.f_bavail, status.f_frsize);
}

int64_t leasehold_free_inodes(const char *path) {
    struct statvfs status;
    if (statvfs(path, &status) < 0) return -(int64_t)errno;
    // Some file systems create inodes on demand, and report none.
    uint64_t available = status.f_favail;
    return status.f_files == 0 || available > INT64_MAX ? INT64_MAX : (int64_t)available;
}

int32_t leasehold_list(const char *path, void *context, void (*visit)(void *context, const char *name)) {
    return leasehold_list_at(AT_FDCWD, path, context, visit);
}

int32_t leasehold_list_at(
    int32_t parent, const char *path, void *context, void (*visit)(void *context, const char *name)) {
    int descriptor = openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) return -errno;
    DIR *directory = fdopendir(descriptor);
    if (directory == NULL) {
        int failure = errno;
        close(descriptor);
        return -failure;
    }
    struct dirent *entry;
    errno = 0;
    while ((entry = readdir(directory)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) visit(context, entry->d_name);
        errno = 0;
    }
    int32_t failure = errno;
    closedir(directory);
    return -failure;
}
