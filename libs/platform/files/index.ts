export { tryLock } from './file-lock.js';
export { replaceFile, syncDirectory } from './replace-file.js';
