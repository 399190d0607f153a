export { Ballast, BALLAST_BYTES } from './ballast.js';
export { decodeChunks, decodeText, EncodingError } from './decode-text.js';
export { diskSpaceOf } from './disk-space.js';
export { tryLock } from './file-lock.js';
export { processDirectory } from './process-directory.js';
export { replaceFile, replaceFileInBackground, syncDirectory } from './replace-file.js';
