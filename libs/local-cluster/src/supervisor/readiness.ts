/**
 * Waits until the gateways of a starting cluster are ready. That takes long if the store nodes first have to compare their rows, as after a
 * start from copies. So there is no limit to the whole wait, only to the time without progress.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type PlannedProcess, type StoreNodes, comparisonAmong, readinessObstacle } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

const POLL_MS = 50;
const LOOK_EVERY_MS = 1_000;

export class Readiness {
  /** What the gateways that are not ready say. */
  readonly #obstacles = new Map<string, string>();
  #comparison: string | null = null;
  #progressMs = 0;
  #lookedMs = -Infinity;

  constructor(private readonly nodes: StoreNodes) {}

  /** What the cluster waits for, with the progress that is known. */
  async obstacle(): Promise<string> {
    await this.#look();
    const [said = ''] = this.#obstacles.values();
    const why = this.#comparison ?? said;
    return `the gateways to be ready${why && ` (${why})`}`;
  }

  /** @throws CommandError after `timeoutMs` without progress; the signal's reason when that is aborted */
  async until({ name, host, port }: PlannedProcess, timeoutMs: number, signal: AbortSignal): Promise<void> {
    this.#progressMs = performance.now();
    for (;;) {
      const leftMs = Math.max(1, this.#progressMs + timeoutMs - performance.now());
      const obstacle = await readinessObstacle({ host, port }, AbortSignal.any([signal, AbortSignal.timeout(Math.ceil(leftMs))]));
      if (signal.aborted) throw signal.reason as Error;
      if (obstacle === null) return void this.#obstacles.delete(name);
      if (obstacle !== '' && obstacle !== this.#obstacles.get(name)) this.#progressed();
      this.#obstacles.set(name, obstacle);
      await this.#look();
      if (performance.now() - this.#progressMs >= timeoutMs)
        throw new CommandError(`${name} listens but was not ready in ${timeoutMs / 1000} s; see its log`);
      await delay(POLL_MS);
    }
  }

  async #look(): Promise<void> {
    if (performance.now() - this.#lookedMs < LOOK_EVERY_MS) return;
    this.#lookedMs = performance.now();
    const comparison = await comparisonAmong(this.nodes);
    if (comparison !== null && comparison !== this.#comparison) this.#progressed();
    this.#comparison = comparison;
  }

  #progressed(): void {
    this.#progressMs = performance.now();
  }
}
