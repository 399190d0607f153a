/**
 * Follows the writes of custom routes that name a read (`readBack`): once after the acknowledgement, and again after the recovery.
 * The drill does not know what the other routes do, so a missing effect counts only if no other write can have undone it.
 */
import { concurrently } from '@app/runtime';
import { type Action, isRead, type OwnRoute } from './action.js';
import { Device, type DeviceEnvironment } from './device.js';
import type { ContentChecks, Finding } from './finding.js';
import type { Sample } from './sample.js';

const RETRY_MS = 200;
/** How long after its end a failed or repeated write may still take effect. */
const LATE_MS = 5_000;
const REREAD_MAX = 1_000;
const AT_ONCE = 8;

interface Write {
  readonly name: string;
  readonly route: OwnRoute;
  readonly film: string;
  readonly user: string;
  readonly home: number;
  readonly startMs: number;
  /** The latest time at which the write can take effect. */
  settledMs: number;
  traceId?: string | undefined;
  state: 'unacknowledged' | 'acknowledged' | 'seen' | 'missing';
}

const namesFilm = ({ path, body = '' }: Pick<OwnRoute, 'path' | 'body'>): boolean => `${path}${body}`.includes('{film}');

export class FollowedWrites {
  readonly #findings: Finding[] = [];
  /** By user. A route whose read does not name the user shares its data among all of them. */
  readonly #writes = new Map<string, Write[]>();
  readonly #following = new Set<Promise<void>>();
  readonly #environment: DeviceEnvironment;

  constructor(environment: DeviceEnvironment) {
    // A service fault must not degrade these reads.
    this.#environment = { ...environment, tracePrefix: undefined };
  }

  /** Call it before each operation, and call the result with the operation's sample. */
  begin({ profile: { user, home } }: Device, action: Action): (sample: Sample) => void {
    if (!('route' in action) || isRead(action)) return () => {};
    const { clock, regions } = this.#environment;
    const { route, film } = action;
    const name = action.kind.slice('route:'.length);
    const write: Write = {
      name,
      route,
      film,
      user,
      home,
      startMs: clock.monotonicMs(),
      settledMs: Infinity,
      state: 'unacknowledged',
    };
    if (!this.#writes.get(user)?.push(write)) this.#writes.set(user, [write]);
    return ({ ok, status, attempts, endMs, traceId }) => {
      write.settledMs = endMs + (ok && attempts === 1 ? 0 : LATE_MS);
      if (!ok || status! >= 300 || route.readBack === undefined) return;
      write.state = 'acknowledged';
      write.traceId = traceId;
      // Another region may respond to the read, and gets the write only later.
      if (regions !== undefined) return;
      const following = this.#follow(write, 'after the write').finally(() => this.#following.delete(following));
      this.#following.add(following);
    };
  }

  /** Reads again what no later write has disturbed. Call it once, after the recovery. */
  async finish(pace: () => Promise<void>): Promise<Pick<ContentChecks, 'findings' | 'routeWrites'>> {
    await Promise.all(this.#following);
    const acknowledged = [...this.#writes.values()].flat().filter(({ state }) => state !== 'unacknowledged');
    const lasting = acknowledged.filter((write) => write.state !== 'missing' && !this.#isDisturbed(write));
    const step = Math.ceil(lasting.length / REREAD_MAX);
    await concurrently(
      lasting.filter((_, index) => index % step === 0),
      AT_ONCE,
      (write) => pace().then(() => this.#follow(write, 'at the end of the drill')),
    );
    const routeWrites = acknowledged.map(({ name, state }) => ({ route: name, isFollowed: state !== 'acknowledged' }));
    return { findings: this.#findings, routeWrites };
  }

  async #follow(write: Write, when: string): Promise<void> {
    const { clock } = this.#environment;
    const { name, user, film, home, startMs: atMs, traceId } = write;
    const { withinMs, ...read } = write.route.readBack!;
    const levels = { readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null, keepsToken: false } as const;
    const reader = new Device({ name: 'reader', kind: 'roaming', user, home, ...levels }, this.#environment);
    const route: OwnRoute = { method: 'GET', okStatuses: [404, read.expect.status!], ...read };
    const untilMs = clock.monotonicMs() + withinMs;
    for (;;) {
      const { ok, wrong, degraded, dueMs } = await new Promise<Sample>((resolve) =>
        reader.perform({ kind: `route:${name}`, route, film }, clock.monotonicMs(), resolve),
      );
      if (ok) return void (write.state = 'seen');
      // A failed or degraded read says nothing about the write.
      if (wrong === undefined || degraded || this.#isDisturbed(write)) return;
      if (dueMs >= untilMs) {
        write.state = 'missing';
        const what = `the route ${name} acknowledged a write, but ${when}, ${wrong.what}`;
        return void this.#findings.push({ rule: 'write-without-effect', what, user, atMs, traceId });
      }
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }

  /** Whether another write may have changed what the read shows. A repetition of the same write has the same effect. */
  #isDisturbed({ name, route, film, user, startMs }: Write): boolean {
    const read = route.readBack!;
    const others = read.path.includes('{user}') ? this.#writes.get(user)! : [...this.#writes.values()].flat();
    return others.some(
      (other) =>
        other.settledMs >= startMs &&
        !(other.name === name && other.user === user && (other.film === film || !namesFilm(route))) &&
        (other.film === film || !namesFilm(read) || !namesFilm(other.route)),
    );
  }
}
