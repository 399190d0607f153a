/**
 * A private temporary directory for a process's keys. If the process is killed, the next one removes the directory.
 *
 * The owner shows that it is alive by listening on a Unix socket. A process id means nothing in another container, and a lock file
 * would miss the directories of 0.4.0. The socket is named after the machine, because it refuses the connections of other machines
 * that share the file system.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { lstat, readdir, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import path from 'node:path';

/** A longer path would be truncated. Such a directory gets no socket, and only its owner removes it. */
const SOCKET_PATH_MAX_BYTES = 100;

const socketIn = (directory: string): string =>
  path.join(directory, createHash('sha256').update(hostname()).digest('hex').slice(0, 8));

/**
 * Creates a directory in TMPDIR that is removed when the process exits. Removes abandoned ones with the same prefix in the background.
 * @throws a system error if TMPDIR is not writable
 */
export function processDirectory(prefix: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), prefix));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  if (Buffer.byteLength(socketIn(directory)) > SOCKET_PATH_MAX_BYTES) return directory;
  // A socket also refuses connections for a moment after it has appeared, so it gets its name afterwards.
  const unnamed = path.join(directory, 'socket');
  createServer((socket) => socket.destroy())
    .on('error', () => {})
    .listen({ path: unnamed, exclusive: true })
    .unref();
  if (existsSync(unnamed)) renameSync(unnamed, socketIn(directory));
  void readdir(tmpdir()).then(
    (names) =>
      Promise.allSettled(
        names.filter((name) => name.startsWith(prefix)).map((name) => removeIfAbandoned(path.join(tmpdir(), name))),
      ),
    () => {},
  );
  return directory;
}

async function removeIfAbandoned(directory: string): Promise<void> {
  if ((await lstat(directory)).uid !== process.getuid?.()) return;
  const isAbandoned = await new Promise<boolean>((resolve) => {
    const socket = connect(socketIn(directory), () => socket.destroy());
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED')).on('close', () => resolve(false));
  });
  if (isAbandoned) await rm(directory, { recursive: true, force: true });
}
