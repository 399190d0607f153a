/**
 * A disk that can lose power, implemented as a loop-mounted image. SIGKILL alone leaves the page cache intact, so it cannot
 * reveal a missing sync. To simulate power loss, the image is copied from below the page cache, and the copy, which lacks all
 * unsynced data, is mounted instead.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** XFS has a minimum size. */
const IMAGE_MIB = { ext4: 48, xfs: 300 };
export type FileSystem = keyof typeof IMAGE_MIB;

const run = (command: string, ...args: string[]) => execFileSync(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });

export class LoopMachine {
  #image: string;
  #copies = 0;

  /**
   * @param scratch directory for the images
   * @param mountPoint created if missing
   */
  constructor(
    private readonly scratch: string,
    private readonly name: string,
    readonly mountPoint = path.join(scratch, name),
    private readonly fileSystem: FileSystem = 'ext4',
  ) {
    this.#image = path.join(scratch, `${name}.img`);
    fs.mkdirSync(this.mountPoint, { recursive: true });
    run('truncate', '-s', `${IMAGE_MIB[this.fileSystem]}M`, this.#image);
    run(`mkfs.${fileSystem}`, '-q', this.#image);
    run('mount', '-o', 'loop', this.#image, this.mountPoint);
  }

  get data(): string {
    return path.join(this.mountPoint, 'data');
  }

  /** Discards all unsynced data. No process may be using the directory. */
  losePower(): void {
    const copy = path.join(this.scratch, `${this.name}.${++this.#copies}.img`);
    run('cp', '--sparse=always', this.#image, copy);
    this.unmount();
    fs.rmSync(this.#image);
    this.#image = copy;
    run('mount', '-o', 'loop', copy, this.mountPoint);
  }

  /**
   * Makes the kernel fail to write back the last page of a file, while the rest of the file system keeps working. `scratch` must
   * be a small tmpfs of its own: the page's place in the image becomes a hole, and the tmpfs is briefly too full to fill it.
   */
  failWriteBack(file: string): void {
    run('sync', '--file-system', this.mountPoint);
    run('fallocate', '--length', `${IMAGE_MIB[this.fileSystem]}M`, this.#image);
    const extents = run('filefrag', '-v', '-b1024', file).toString();
    const lastKib = Number([...extents.matchAll(/^ *\d+: +\d+\.\. *\d+: +\d+\.\. *(\d+):/gm)].at(-1)![1]);
    const descriptor = fs.openSync(file, 'r+');
    const [byte, offset] = [Buffer.alloc(1), fs.fstatSync(descriptor).size - 1];
    fs.readSync(descriptor, byte, 0, 1, offset);
    run('fallocate', '--punch-hole', '--offset', `${lastKib - (lastKib % 4)}K`, '--length', '4K', this.#image);
    const filler = path.join(this.scratch, 'filler');
    const { bavail, bsize } = fs.statfsSync(this.scratch);
    run('fallocate', '--length', `${bavail * bsize}`, filler);
    fs.writeSync(descriptor, byte, 0, 1, offset);
    fs.closeSync(descriptor);
    spawnSync('sync', ['--file-system', this.mountPoint]); // fails, but leaves the file's own error unreported
    fs.rmSync(filler);
  }

  unmount(): void {
    run('umount', this.mountPoint);
  }
}

/** Returns why this machine cannot mount images, or null. */
export function whyNoLoop(fileSystem?: FileSystem): string | null {
  if (process.getuid?.() !== 0) return 'not root';
  const scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-loop-'));
  try {
    new LoopMachine(scratch, 'probe', undefined, fileSystem).unmount();
    return null;
  } catch (error) {
    return `cannot mount an image: ${(error as Error).message.split('\n')[0]}`;
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}
