/** The files that commands need in order to reach a local cluster. */
import path from 'node:path';

export const SECRET_FILE = 'cluster.secret';
export const ADMIN_TOKEN_FILE = 'admin.token';
export const ADMIN_SOCKET = 'admin.sock';
export const CERTIFICATES = 'certificates';
export const PRIVATE_KEY_FILE = 'auth.key';
export const ROTATION_LOCK = 'rotation.lock';

export const adminSocketIn = (directory: string) => path.join(path.resolve(directory), ADMIN_SOCKET);
export const certificatesIn = (directory: string) => path.join(directory, CERTIFICATES);
export const secretFilesIn = (directory: string) => ({
  secretFile: path.join(directory, SECRET_FILE),
  adminTokenFile: path.join(directory, ADMIN_TOKEN_FILE),
  authKeyFile: path.join(directory, PRIVATE_KEY_FILE),
});
