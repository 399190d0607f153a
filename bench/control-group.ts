/** Limits the memory, CPU time or disk reads of processes with a Linux control group, of version 1 or 2. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { lacks } from '../test/support/capability.js';

const ROOT = '/sys/fs/cgroup';
/** The period is short, so that the pauses of a throttled process stay below its peers' timeouts. */
const PERIOD_US = 20_000;

/** The share of the machine that all CPU quotas together may use. The rest is for the load generator. */
export const MACHINE_SHARE = 0.6;

/** The contents of the files that set a limit. */
type Settings = Readonly<Record<string, string | number>>;

export class ControlGroup {
  readonly #group: string;
  /** The group of this process. */
  readonly #origin: string;

  /** Unlike a heap limit, this one includes the cached pages of the table. */
  static withMemory(name: string, bytes: number): ControlGroup {
    return new ControlGroup(name, 'memory', { 'memory.limit_in_bytes': bytes }, { 'memory.max': bytes });
  }

  /** @param cores a fraction of one core */
  static withCpu(name: string, cores: number): ControlGroup {
    const quotaUs = Math.round(cores * PERIOD_US);
    const version1 = { 'cpu.cfs_period_us': PERIOD_US, 'cpu.cfs_quota_us': quotaUs };
    return new ControlGroup(name, 'cpu', version1, { 'cpu.max': `${quotaUs} ${PERIOD_US}` });
  }

  /** Limits the reads from the disk that holds `directory`. */
  static withReads(name: string, directory: string, perSecond: number): ControlGroup {
    const volume = execFileSync('findmnt', ['-nro', 'MAJ:MIN', '-T', directory], { encoding: 'utf8' }).trim();
    const isPartition = existsSync(`/sys/dev/block/${volume}/partition`);
    const disk = isPartition ? readFileSync(`/sys/dev/block/${volume}/../dev`, 'utf8').trim() : volume;
    return new ControlGroup(
      name,
      'blkio',
      { 'blkio.throttle.read_iops_device': `${disk} ${perSecond}` },
      { 'io.max': `${disk} riops=${perSecond}` },
    );
  }

  /** @throws Error if this user may not create a control group */
  private constructor(name: string, controller: string, version1: Settings, version2: Settings) {
    const own = readFileSync('/proc/self/cgroup', 'utf8');
    const ownOfVersion1 = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, 'm').exec(own)?.[1];
    this.#origin =
      ownOfVersion1 === undefined
        ? path.join(ROOT, /^0::(.*)$/m.exec(own)?.[1] ?? '/')
        : path.join(ROOT, controller, ownOfVersion1);
    // In version 2, a group that has processes cannot limit its children, so the new group is a sibling.
    const parent = ownOfVersion1 === undefined && path.resolve(this.#origin) !== ROOT ? path.dirname(this.#origin) : this.#origin;
    this.#group = path.join(parent, `triptych-${process.pid}-${name}`);
    try {
      mkdirSync(this.#group);
      for (const [file, value] of Object.entries(ownOfVersion1 === undefined ? version2 : version1))
        writeFileSync(path.join(this.#group, file), String(value));
    } catch (error) {
      if (existsSync(this.#group)) rmdirSync(this.#group);
      throw new Error(`cannot limit ${controller} with a cgroup; run as root: ${(error as Error).message}`, { cause: error });
    }
  }

  add(pid: number): this {
    move(pid, this.#group);
    return this;
  }

  /** Returns the arguments of `sh` that run a command under the limit. The command keeps the process id of the shell. */
  shellArguments(command: readonly string[]): string[] {
    return ['-c', 'echo $$ > "$0" && exec "$@"', path.join(this.#group, 'cgroup.procs'), ...command];
  }

  /** Returns the processes under the limit, including those that the command started. */
  pids(): number[] {
    return (readFileSync(path.join(this.#group, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? []).map(Number);
  }

  /** Any process that is still in the group continues without the limit. */
  remove(): void {
    for (const pid of this.pids()) move(pid, this.#origin);
    rmdirSync(this.#group);
  }
}

/** Ignores a process that has exited. */
function move(pid: number, group: string): void {
  try {
    writeFileSync(path.join(group, 'cgroup.procs'), String(pid));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

export const lacksControlGroups = (): boolean => lacks('cgroups', process.getuid?.() === 0 ? null : 'only root can create them');

/** Limits each server during `work`. The processes of a server, and those that they start, share one quota. */
export async function withCpuQuota<T>(
  servers: readonly (readonly number[])[],
  cores: number,
  work: () => Promise<T>,
): Promise<T> {
  const groups: ControlGroup[] = [];
  try {
    for (const pids of servers) {
      groups.push(ControlGroup.withCpu(String(pids[0]), cores));
      for (const pid of pids) groups.at(-1)!.add(pid);
    }
    return await work();
  } finally {
    for (const group of groups) group.remove();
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
