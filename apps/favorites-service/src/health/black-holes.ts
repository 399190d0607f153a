/**
 * Finds the hosts that small packets reach but full-sized packets do not, which is the mark of an MTU black hole. On such a link,
 * each large message stalls its connection, and the next connection works again, so the link looks healthy most of the time.
 *
 * A host is probed after each new connection to it. A healthy cluster therefore sends no probes. They go to the admin port,
 * because a lost probe would stall a wire connection too.
 */
import { ADMIN_API, callTo } from '@app/admin-api';
import type { StoreAgent } from '@app/cluster-agent';
import type { TriptychError } from '@app/contracts';
import type { ProcessProblem } from '@app/metrics';
import type { Cancel, Clock } from '@app/time';

/** More than a jumbo frame, and less than the 16 KiB that a server allows for headers. */
const PADDING = { padding: 'x'.repeat(12_000) };
const PROBE = callTo(ADMIN_API.mtuProbe, { timeoutMs: 2_000 });
const PAUSE_MS = 1_000;
/** How many rounds in a row must agree, so that a busy host or a lossy link is not mistaken for a black hole. */
const ROUNDS = 3;

interface Suspect {
  /** The consecutive rounds in which only the large probe was lost, and in which both were. */
  lostCount: number;
  silentCount: number;
  isConfirmed: boolean;
}

export class BlackHoles {
  /** In the order in which they will be probed. */
  readonly #suspects = new Map<string, Suspect>();
  #cancel: Cancel | null = null;
  #isStopped = false;

  constructor(
    private readonly agent: Pick<StoreAgent, 'call'>,
    private readonly clock: Pick<Clock, 'after'>,
  ) {}

  /** Returns the store nodes behind a black hole. */
  get peers(): string[] {
    return [...this.#suspects].flatMap(([peer, { isConfirmed }]) => (isConfirmed ? peer : [])).toSorted();
  }

  problems(): ProcessProblem[] {
    return this.peers.map((peer) => ({
      kind: 'mtu',
      detail: `small packets reach ${peer}, but large ones are lost, probably in an MTU black hole. Lower the MTU of both hosts, or fix the path between them`,
    }));
  }

  /** Schedules a probe. Only one is in flight at a time, because each may need a TLS handshake. */
  suspect(peer: string): void {
    if (!this.#suspects.has(peer)) this.#suspects.set(peer, { lostCount: 0, silentCount: 0, isConfirmed: false });
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #schedule(): void {
    if (!this.#isStopped && this.#suspects.size > 0) this.#cancel ??= this.clock.after(PAUSE_MS, () => void this.#probeNext());
  }

  async #probeNext(): Promise<void> {
    const [peer, suspect] = this.#suspects.entries().next().value!;
    const isReached = await this.#responds(peer);
    const isHealthy = isReached && (await this.#responds(peer, PADDING));
    suspect.lostCount = isReached ? suspect.lostCount + 1 : 0;
    suspect.silentCount = isReached ? 0 : suspect.silentCount + 1;
    suspect.isConfirmed ||= suspect.lostCount >= ROUNDS;
    this.#suspects.delete(peer);
    if (!isHealthy && suspect.silentCount < ROUNDS) this.#suspects.set(peer, suspect);
    this.#cancel = null;
    this.#schedule();
  }

  #responds(peer: string, headers?: typeof PADDING): Promise<boolean> {
    return this.agent.call(peer, PROBE, headers).then(
      () => true,
      ({ code }: TriptychError) => code !== 'SERVICE_UNREACHABLE',
    );
  }
}
