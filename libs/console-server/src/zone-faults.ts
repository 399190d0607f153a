/**
 * Makes a zone slow or cuts it off, with link rules that each process applies to what it sends (POST /admin/faults). Rules die with their
 * process, so this class installs them again in one that restarts or joins.
 */
import type { AdminConnection, ProcessControl, ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

export type ZoneFault = 'slow' | 'cut';

/** How one process treats what it sends to some peers, because of the fault of a zone. */
interface LinkRule {
  readonly zone: string;
  readonly fault: ZoneFault;
  readonly peers: readonly string[];
}

interface InstalledRule extends LinkRule {
  readonly process: string;
  readonly pid: number | null;
  readonly id: string;
}

/** In the terms of @app/wire. 40 ms is far more than a healthy answer takes (1 to 5 ms). */
const LINK_FAULTS = { slow: { delayMs: 40 }, cut: 'hold' } as const;
const TIMEOUT_MS = 5_000;

export class ZoneFaults {
  #faults: ReadonlyMap<string, ZoneFault> = new Map();
  readonly #installed = new Set<InstalledRule>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly connection: Pick<AdminConnection, 'admin'>,
    private readonly cluster: Pick<ProcessControl, 'processes'>,
  ) {}

  /** The fault of a zone; also after `heal`, for as long as a process still holds a rule of it. */
  of(zone: string): ZoneFault | null {
    return this.#faults.get(zone) ?? this.#rulesInForce(zone)[0]?.fault ?? null;
  }

  /** Replaces the zone's fault. @returns the number of rules in force @throws CommandError and restores the previous state */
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

  /** @returns how many rules were removed, and the processes that still hold one */
  heal(zone: string): Promise<{ readonly lifted: number; readonly keptBy: readonly string[] }> {
    return this.#serialized(async () => {
      const before = this.#rulesInForce(zone).length;
      this.#faults = new Map([...this.#faults].filter(([faulty]) => faulty !== zone));
      await this.#apply().catch(() => {});
      const keptBy = this.#rulesInForce(zone).map(({ process }) => process);
      return { lifted: before - keptBy.length, keptBy };
    });
  }

  /** Call it when a process started or resumed: it has no rules, or outdated ones. @throws CommandError */
  reapply(): Promise<void> {
    return this.#serialized(() => this.#apply());
  }

  /** Runs one change at a time, so that each sees the rules of those before it. */
  #serialized<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#last.then(change);
    this.#last = changed.catch(() => {});
    return changed;
  }

  /** Ignores processes that are not running: they send nothing. */
  #rulesInForce(zone: string): InstalledRule[] {
    const running = this.cluster.processes.filter(({ state }) => state === 'running');
    return [...this.#installed].filter((rule) => rule.zone === zone && running.some((process) => isAt(process, rule)));
  }

  /** Gives every running process the rules it should have. @throws CommandError after trying them all */
  async #apply(): Promise<void> {
    const { processes } = this.cluster;
    for (const rule of this.#installed) if (!processes.some((process) => isAt(process, rule))) this.#installed.delete(rule);
    const peers = processes.filter(({ adminPort }) => adminPort !== null);
    await allOf(
      peers
        .filter(({ state }) => state === 'running')
        .map((process) => this.#applyTo(process, rulesFor(process, peers, this.#faults))),
    );
  }

  async #applyTo(process: ProcessRecord, wanted: readonly LinkRule[]): Promise<void> {
    const installed = [...this.#installed].filter((rule) => isAt(process, rule));
    const isAmong = (rules: readonly LinkRule[], rule: LinkRule) => rules.some((other) => keyOf(other) === keyOf(rule));
    try {
      // New rules first: messages held by a rule that is removed then fall under the next one.
      await allOf(wanted.filter((rule) => !isAmong(installed, rule)).map((rule) => this.#install(process, rule)));
      await allOf(installed.filter((rule) => !isAmong(wanted, rule)).map((rule) => this.#remove(process, rule)));
    } catch (error) {
      throw new CommandError(`${process.name} could not change its link rules: ${(error as Error).message}`, { cause: error });
    }
  }

  async #install(process: ProcessRecord, rule: LinkRule): Promise<void> {
    const body = { peer: rule.peers, fault: LINK_FAULTS[rule.fault] };
    const { id } = await this.connection.admin<{ id: string }>(process, {
      method: 'POST',
      path: 'faults',
      body,
      timeoutMs: TIMEOUT_MS,
    });
    this.#installed.add({ ...rule, process: process.name, pid: process.pid, id });
  }

  async #remove(process: ProcessRecord, rule: InstalledRule): Promise<void> {
    try {
      await this.connection.admin(process, { method: 'DELETE', path: `faults/${rule.id}`, timeoutMs: TIMEOUT_MS });
    } catch (error) {
      // The process refuses when it has no such rule: somebody removed them all.
      if (!(error instanceof CommandError)) throw error;
    }
    this.#installed.delete(rule);
  }
}

/** A cut holds everything in and out of the zone, as TCP would. A slow zone delays all else that its processes send, also to each other. */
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

/** Waits for all, even if one fails. @throws the first failure */
async function allOf(work: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(work);
  await Promise.all(work);
}
