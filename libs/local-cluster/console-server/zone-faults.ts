/**
 * Slows down or isolates a zone with link rules. A link rule makes a process delay or hold its outgoing messages (`POST
 * /admin/faults`). A process loses its rules when it exits, so the rules are installed again whenever a process restarts or
 * joins.
 */
import { type AdminConnection, injectFault, type ProcessControl, type ProcessRecord, removeFault } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

export type ZoneFault = 'slow' | 'cut';

/** A rule for the messages from one process to `peers`, caused by a fault of `zone`. */
export interface LinkRule {
  readonly zone: string;
  readonly fault: ZoneFault;
  readonly peers: readonly string[];
}

interface InstalledRule extends LinkRule {
  readonly process: string;
  readonly pid: number | null;
  readonly id: string;
}

/** Faults as @app/wire defines them. A healthy response takes 1 to 5 ms, so 40 ms is clearly slow. */
const LINK_FAULTS = { slow: { delayMs: 40 }, cut: 'hold' } as const;

export class ZoneFaults {
  #faults: ReadonlyMap<string, ZoneFault> = new Map();
  readonly #installed = new Set<InstalledRule>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly connection: Pick<AdminConnection, 'admin'>,
    private readonly cluster: Pick<ProcessControl, 'processes'>,
    private readonly rulesOf: typeof rulesFor = rulesFor,
  ) {}

  /** Returns the zone's fault. After `heal`, the fault is reported for as long as any process still has one of its rules. */
  of(zone: string): ZoneFault | null {
    return this.#faults.get(zone) ?? this.#rulesInForce(zone)[0]?.fault ?? null;
  }

  /**
   * Replaces the zone's fault, and returns the number of active rules.
   * @throws CommandError if a process cannot change its rules; the previous rules are restored first
   */
  inject(zone: string, fault: ZoneFault): Promise<number> {
    return this.#serialized(async () => {
      const before = this.#faults;
      this.#faults = new Map(before).set(zone, fault);
      try {
        await this.#apply();
      } catch (error) {
        this.#faults = before;
        await this.#apply().catch(() => {});
        throw error;
      }
      return this.#rulesInForce(zone).length;
    });
  }

  /** Returns the number of rules removed, and the processes that still have one. */
  heal(zone: string): Promise<{ readonly lifted: number; readonly keptBy: readonly string[] }> {
    return this.#serialized(async () => {
      const before = this.#rulesInForce(zone).length;
      this.#faults = new Map([...this.#faults].filter(([faulty]) => faulty !== zone));
      await this.#apply().catch(() => {});
      const keptBy = this.#rulesInForce(zone).map(({ process }) => process);
      return { lifted: before - keptBy.length, keptBy };
    });
  }

  /** Updates the rules of a process that has started or resumed. Fails with a CommandError. */
  reapply(): Promise<void> {
    return this.#serialized(() => this.#apply());
  }

  /** Runs one change at a time, so that each sees the result of the previous one. */
  #serialized<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#last.then(change);
    this.#last = changed.catch(() => {});
    return changed;
  }

  /** Ignores processes that are not running, because they send nothing. */
  #rulesInForce(zone: string): InstalledRule[] {
    const running = this.cluster.processes.filter(({ state }) => state === 'running');
    return [...this.#installed].filter((rule) => rule.zone === zone && running.some((process) => isAt(process, rule)));
  }

  /** Brings the rules of every running process up to date. Tries all processes before it throws a CommandError. */
  async #apply(): Promise<void> {
    const { processes } = this.cluster;
    for (const rule of this.#installed) if (!processes.some((process) => isAt(process, rule))) this.#installed.delete(rule);
    const peers = processes.filter(({ adminPort }) => adminPort !== null);
    await allOf(
      peers
        .filter(({ state }) => state === 'running')
        .map((process) => this.#applyTo(process, this.rulesOf(process, peers, this.#faults))),
    );
  }

  async #applyTo(process: ProcessRecord, wanted: readonly LinkRule[]): Promise<void> {
    const installed = [...this.#installed].filter((rule) => isAt(process, rule));
    const isAmong = (rules: readonly LinkRule[], rule: LinkRule) => rules.some((other) => keyOf(other) === keyOf(rule));
    try {
      // Install the new rules first. Removing an old rule releases the messages that it held, and the new rules must apply to
      // them.
      await allOf(wanted.filter((rule) => !isAmong(installed, rule)).map((rule) => this.#install(process, rule)));
      await allOf(installed.filter((rule) => !isAmong(wanted, rule)).map((rule) => this.#remove(process, rule)));
    } catch (error) {
      throw new CommandError(`${process.name} could not change its link rules: ${(error as Error).message}`, { cause: error });
    }
  }

  async #install(process: ProcessRecord, rule: LinkRule): Promise<void> {
    const id = await injectFault(this.connection, process, { peer: rule.peers, fault: LINK_FAULTS[rule.fault] });
    this.#installed.add({ ...rule, process: process.name, pid: process.pid, id });
  }

  async #remove(process: ProcessRecord, rule: InstalledRule): Promise<void> {
    await removeFault(this.connection, process, rule.id);
    this.#installed.delete(rule);
  }
}

/**
 * Returns the rules that a process needs. A cut stalls all traffic in and out of the zone, as a network partition stalls TCP. In
 * a slow zone, all outgoing traffic that is not cut is delayed.
 */
function rulesFor(process: ProcessRecord, peers: readonly ProcessRecord[], faults: ReadonlyMap<string, ZoneFault>): LinkRule[] {
  const isCutBy = (zone: string, peer: ProcessRecord) => (process.zone === zone) !== (peer.zone === zone);
  // The first rule for a peer wins, so a slow zone gets no rule for peers that are cut off.
  const isCut = (peer: ProcessRecord) => [...faults].some(([zone, fault]) => fault === 'cut' && isCutBy(zone, peer));
  return [...faults].flatMap(([zone, fault]) => {
    const isAffected = (peer: ProcessRecord) =>
      fault === 'cut' ? isCutBy(zone, peer) : process.zone === zone && peer.name !== process.name && !isCut(peer);
    const names = peers.filter(isAffected).map(({ name }) => name);
    return names.length === 0 ? [] : [{ zone, fault, peers: names }];
  });
}

const keyOf = ({ zone, fault, peers }: LinkRule): string => [zone, fault, ...peers].join(' ');
const isAt = ({ name, pid }: ProcessRecord, rule: InstalledRule): boolean => name === rule.process && pid === rule.pid;

/** Waits for all promises, and then throws the first error, if any. */
async function allOf(work: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(work);
  await Promise.all(work);
}
