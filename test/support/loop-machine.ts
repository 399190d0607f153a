/**
 * A disk that can lose power, implemented as a loop-mounted ext4 image. SIGKILL alone leaves the page cache intact, so it cannot
 * reveal a missing sync. To simulate power loss, the image is copied from below the page cache, and the copy, which lacks all
 * unsynced data, is mounted instead.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const IMAGE_MIB = 48;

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
  ) {
    this.#image = path.join(scratch, `${name}.img`);
    fs.mkdirSync(this.mountPoint, { recursive: true });
    run('truncate', '-s', `${IMAGE_MIB}M`, this.#image);
    run('mkfs.ext4', '-q', '-F', this.#image);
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

  unmount(): void {
    run('umount', this.mountPoint);
  }
}

/** Returns why this machine cannot mount images, or null. */
export function whyNoLoop(): string | null {
  if (process.getuid?.() !== 0) return 'not root';
  const scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-loop-'));
  try {
    new LoopMachine(scratch, 'probe').unmount();
    return null;
  } catch (error) {
    return `cannot mount an image: ${(error as Error).message.split('\n')[0]}`;
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}
