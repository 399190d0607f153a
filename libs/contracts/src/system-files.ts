/** Files and folders created by operating systems, file servers and bucket browsers. Directory listings skip them. */
const SYSTEM_NAMES: readonly RegExp[] = [
  // macOS and its file servers
  /^(\.DS_Store|\._.*|\.localized|Icon\r|\.VolumeIcon\.icns|\.apdisk|\.fseventsd|\.Spotlight-V100|\.DocumentRevisions-V100)$/is,
  /^(\.TemporaryItems|\.metadata_never_index.*|\.com\.apple\.timemachine\..*|\.Apple(Double|DB|Desktop)|__MACOSX)$/i,
  /^(Network Trash Folder|Temporary Items)$/i,
  // Windows
  /^((eh)?Thumbs\.db(:encryptable)?|desktop\.ini|\$RECYCLE\.BIN|RECYCLER|System Volume Information|.*:Zone\.Identifier)$/i,
  // Unix file systems and desktops
  /^(lost\+found|a?quota\.(user|group)|\.directory|\.Trash.*|\.zfs|\.snap(shots?)?|\.ckpt.*)$/i,
  // Files that were deleted while open, on NFS, SMB and FUSE
  /^\.(nfs|smbdelete|fuse_hidden).*$/i,
  // Synology, QNAP, Samba and Syncthing
  /^(@eaDir|@tmp|@sharebin|#recycle|#snapshot|\.SynologyWorkingDirectory|@Recycle|@Recently-Snapshot|\.@__.*|\.streams|\.recycle)$/i,
  /^\.st(folder|ignore|versions)$/,
  // Placeholders that keep an empty folder in a bucket or a repository
  /^(.*_\$folder\$|\.bzEmpty|\.emptyFolderPlaceholder|\.keep|\.gitkeep)$/,
];

/** @param name a directory entry, without a path */
export const isSystemFile = (name: string): boolean => SYSTEM_NAMES.some((pattern) => pattern.test(name));
