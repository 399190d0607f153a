/**
 * Follows the writes of custom routes that name a read (`readBack`): once after the acknowledgement, and again after the recovery.
 * The drill does not know what the other routes do, so a missing effect counts only if no other write can have undone it,
 * and a present effect only if no other write can have caused it.
 */
import { concurrently } from '@app/runtime';
import { type Action, isRead, type OwnRoute } from './action.js';
import { Device, type DeviceEnvironment } from './device.js';
import type { ContentChecks, Finding, RouteWrite } from './finding.js';
import type { Sample } from './sample.js';

const RETRY_MS = 200;
/** How long after its end a failed or repeated write may still take effect. */
const LATE_MS = 5_000;
/** How long a final read that fails is repeated. */
const REREAD_FOR_MS = 10_000;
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
  /** When a read first showed the effect. */
  seenMs?: number;
  finalRead?: RouteWrite['finalRead'];
}

const namesFilm = ({ path, body = '' }: Pick<OwnRoute, 'path' | 'body'>): boolean => `${path}${body}`.includes('{film}');

/** Whether both routes name their lists, and share none. Two routes without lists may share other storage. */
function areApart({ writes: ours }: OwnRoute, { writes: theirs }: OwnRoute): boolean {
  return (
    ours !== undefined && theirs !== undefined && ours.length + theirs.length > 0 && !ours.some((list) => theirs.includes(list))
  );
}

export class FollowedWrites {
  readonly #findings: Finding[] = [];
  /** In the order of their start. */
  readonly #writes: Write[] = [];
  readonly #byUser = new Map<string, Write[]>();
  readonly #following = new Set<Promise<unknown>>();
  readonly #environment: DeviceEnvironment;
  /** Once a final read has failed for good, the others are not repeated, which bounds the wait. */
  #hasGivenUp = false;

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
    this.#writes.push(write);
    if (!this.#byUser.get(user)?.push(write)) this.#byUser.set(user, [write]);
    return ({ ok, status, attempts, endMs, traceId }) => {
      write.settledMs = endMs + (ok && attempts === 1 ? 0 : LATE_MS);
      if (!ok || status! >= 300 || route.readBack === undefined) return;
      write.state = 'acknowledged';
      write.traceId = traceId;
      // Another region may respond to the read, and gets the write only later.
      if (regions !== undefined) return;
      const following = this.#follow(write, false).finally(() => this.#following.delete(following));
      this.#following.add(following);
    };
  }

  /** Reads again what no later write has disturbed. Call it once, after the recovery. */
  async finish(pace: () => Promise<void>): Promise<Pick<ContentChecks, 'findings' | 'routeWrites'>> {
    await Promise.all(this.#following);
    const acknowledged = this.#writes.filter(({ state }) => state !== 'unacknowledged');
    for (const write of acknowledged)
      if (write.state === 'missing' || write.route.readBack!.lasts === false) write.finalRead = 'waived';
    const lasting = acknowledged.filter((write) => write.finalRead === undefined && !this.#isDisturbed(write));
    const step = Math.ceil(lasting.length / REREAD_MAX);
    await concurrently(
      lasting.filter((_, index) => index % step === 0),
      AT_ONCE,
      async (write) => {
        await pace();
        write.finalRead = (await this.#follow(write, true)) ? 'judged' : 'failed';
        this.#hasGivenUp ||= write.finalRead === 'failed';
      },
    );
    return { findings: this.#findings, routeWrites: acknowledged.map((write) => this.#resultOf(write)) };
  }

  #resultOf(write: Write): RouteWrite {
    const { name, film, route, state, seenMs = -Infinity, finalRead = 'skipped' } = write;
    const { path, expect } = route.readBack!;
    const showsFilm = namesFilm({ path, body: JSON.stringify(expect) });
    const others = this.#visibleTo(write).filter((other) => other.film === film || !showsFilm || !namesFilm(other.route));
    // The effect proves nothing if it was there before, unless another route was seen to change the same response in between.
    const previous = others.findLast(
      (other) =>
        other !== write &&
        other.startMs <= seenMs &&
        (other.name === name || (other.state === 'seen' && other.startMs < write.startMs && other.route.readBack!.path === path)),
    );
    return {
      route: name,
      isFollowed: state === 'missing' || (state === 'seen' && previous?.name !== name),
      finalRead,
      settledMs: others.reduce((ms, other) => (other.name === name ? Math.max(ms, other.settledMs) : ms), write.settledMs),
    };
  }

  /** Returns whether the read could judge the write. */
  async #follow(write: Write, isFinal: boolean): Promise<boolean> {
    const { clock } = this.#environment;
    const { name, user, film, home, startMs: atMs, traceId } = write;
    const { withinMs, lasts: _, ...read } = write.route.readBack!;
    const levels = { readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null, keepsToken: false } as const;
    const reader = new Device({ name: 'reader', kind: 'roaming', user, home, ...levels }, this.#environment);
    const route: OwnRoute = { method: 'GET', okStatuses: [404, read.expect.status!], ...read };
    const firstMs = clock.monotonicMs();
    for (;;) {
      const { ok, wrong, degraded, dueMs } = await new Promise<Sample>((resolve) =>
        reader.perform({ kind: `route:${name}`, route, film }, clock.monotonicMs(), resolve),
      );
      if (degraded || (!ok && wrong === undefined)) {
        // A failed or degraded read says nothing about the write.
        if (!isFinal || this.#hasGivenUp || dueMs >= firstMs + REREAD_FOR_MS) return false;
      } else if (wrong === undefined) {
        write.state = 'seen';
        write.seenMs ??= clock.monotonicMs();
        return true;
      } else if (this.#isDisturbed(write)) {
        return false;
      } else if (dueMs >= firstMs + withinMs) {
        const hint = write.state === 'seen' ? ' (if the effect need not last, set "lasts": false in its readBack)' : '';
        const what = `the route ${name} acknowledged a write, but ${isFinal ? 'at the end of the drill' : 'after the write'}, ${wrong.what}${hint}`;
        write.state = 'missing';
        this.#findings.push({ rule: 'write-without-effect', what, user, atMs, traceId });
        return true;
      }
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }

  /** A read that does not name the user shows the writes of all users. */
  #visibleTo({ route, user }: Write): readonly Write[] {
    return route.readBack!.path.includes('{user}') ? this.#byUser.get(user)! : this.#writes;
  }

  /** Whether another write may have changed what the read shows. A repetition of the same write has the same effect. */
  #isDisturbed(write: Write): boolean {
    const { name, route, film, user, startMs } = write;
    const read = route.readBack!;
    return this.#visibleTo(write).some(
      (other) =>
        other.settledMs >= startMs &&
        !(other.name === name && other.user === user && (other.film === film || !namesFilm(route))) &&
        (other.film === film || !namesFilm(read) || !namesFilm(other.route)) &&
        !areApart(route, other.route),
    );
  }
}
