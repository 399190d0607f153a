export { tryLock } from './file-lock.js';
