/** Limits the memory of a process with a cgroup. Unlike a heap limit, it includes the cached pages of the table. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = '/sys/fs/cgroup';

export class MemoryLimit {
  readonly #group: string;

  /** @throws Error if this user may not create a cgroup */
  constructor(name: string, bytes: number) {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const version1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
    // In version 2, a group that has processes cannot limit its children, so the new group is a sibling.
    const parent =
      version1 === undefined
        ? path.join(ROOT, path.dirname(/^0::(.*)$/m.exec(own)?.[1] ?? '/'))
        : path.join(ROOT, 'memory', version1);
    this.#group = path.join(parent, `triptych-${process.pid}-${name}`);
    try {
      mkdirSync(this.#group);
      writeFileSync(path.join(this.#group, version1 === undefined ? 'memory.max' : 'memory.limit_in_bytes'), String(bytes));
    } catch (error) {
      throw new Error(`cannot limit memory with a cgroup; run as root: ${(error as Error).message}`, { cause: error });
    }
  }

  /** Returns the arguments of `sh` that run a command under the limit. The command keeps the process id of the shell. */
  shellArguments(command: readonly string[]): string[] {
    return ['-c', 'echo $$ > "$0" && exec "$@"', path.join(this.#group, 'cgroup.procs'), ...command];
  }

  /** Returns the processes under the limit, including those that the command started. */
  pids(): number[] {
    return (readFileSync(path.join(this.#group, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? []).map(Number);
  }

  /** @throws Error if a process is still under the limit */
  remove(): void {
    rmdirSync(this.#group);
  }
}

/** Drops a directory's files from the page cache. Pages that another cgroup has cached would not count toward a limit. */
export function dropFromCache(directory: string): void {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(directory, name);
    if (statSync(file).isFile())
      execFileSync('dd', [`of=${file}`, 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0', 'status=none']);
  }
}
