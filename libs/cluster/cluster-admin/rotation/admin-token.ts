import { chownSync, statSync } from 'node:fs';
import { newSecret } from '@app/admin-api';
import { replaceFile } from '@app/files';
import { CommandError, type Output } from '@app/terminal';
import { secretFilesIn } from '../directory-layout.js';

/**
 * Replaces admin.token in the directory of a host or a local cluster. Processes read the file on every admin call.
 * @throws CommandError if the file cannot be replaced
 */
export function replaceAdminToken(directory: string, { print }: Output): void {
  const file = secretFilesIn(directory).adminTokenFile;
  try {
    const { uid, gid } = statSync(file);
    replaceFile(file, `${newSecret()}\n`);
    // The command may run as root, and the processes as another user.
    if (statSync(file).uid !== uid) chownSync(file, uid, gid);
  } catch (error) {
    throw new CommandError(`cannot replace the admin token: ${(error as Error).message}`, { cause: error });
  }
  print(`${file} has a new token, and the old token is rejected.`);
}
