/** Decides whether a process runs a follower: not if it has turned followers off, and not if another application has the name. */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { defer, firstValueFrom, type Observable, of, race, ReplaySubject, retry, Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { FOLLOWER_PRINCIPAL, type FollowedList, followedName, LEASE_CALL_TIMEOUT_MS, serviceContext } from '@app/contracts';
import { runsFollowers } from '@app/environment';
import { claimName, type FollowerSource } from '@app/followers';
import { type Clock, systemRandom } from '@app/time';
import { applicationOf } from '../configuration/package-files.js';
import { startupError } from '../configuration/startup-error.js';
import { CONNECT_TIMEOUT_MS } from '../store/cluster-connection.js';
import type { Log } from '../tokens.js';

const RETRY_MAX_MS = 1_000;
/** The store of a healthy cluster responds well within this many attempts. */
const WARN_EVERY_ATTEMPTS = 60;

export interface FollowerStartPorts {
  readonly name: string;
  readonly list: FollowedList;
  readonly source: () => FollowerSource;
  /** False if the process has a credential, or a store of its own. */
  readonly sharesNames: boolean;
  readonly start: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

export class FollowerStart {
  readonly #isOn = runsFollowers(process.env);
  /** Emits the other application that has the name, or null. */
  readonly #rival$ = new ReplaySubject<string | null>(1);
  readonly #work = new Subscription();
  #checked: Promise<unknown> | undefined;

  constructor(private readonly ports: FollowerStartPorts) {}

  /** Call this when the modules are initialized, so that all followers wait for the cluster at the same time. */
  check(): void {
    if (!this.#isOn) return;
    const application = this.ports.sharesNames ? packageName() : null;
    this.#work.add((application === null ? of(null) : this.#claim(application)).subscribe((rival) => this.#rival$.next(rival)));
    if (application !== null) this.#checked = firstValueFrom(race(this.#rival$, pause(this.ports.clock, CONNECT_TIMEOUT_MS)));
  }

  /**
   * If the cluster is down, the application starts anyway, and the follower waits for the check.
   * @throws ConfigurationError if another application has the name
   */
  async start(): Promise<void> {
    const { start, log } = this.ports;
    const found = await this.#checked;
    if (typeof found === 'string') throw startupError(this.#remedy(found));
    const decide = (rival: string | null): void =>
      rival === null ? start() : log.error({ reason: this.#remedy(rival) }, 'this process cannot run a follower');
    this.#work.add(this.#rival$.subscribe(decide));
  }

  cancel(): void {
    this.#work.unsubscribe();
  }

  #claim(application: string): Observable<string | null> {
    const { name: follower, list, source, clock, log } = this.ports;
    const context = () => serviceContext(FOLLOWER_PRINCIPAL, clock.monotonicMs() + LEASE_CALL_TIMEOUT_MS);
    const delay = (err: unknown, count: number): Observable<unknown> => {
      if (count % WARN_EVERY_ATTEMPTS === 0)
        log.warn({ list: followedName(list), follower, err }, 'a follower failed; will retry');
      return pause(clock, Math.min(20 * count, RETRY_MAX_MS));
    };
    const own = { list, follower, application, process: randomBytes(6).toString('hex'), clock, random: systemRandom };
    return defer(() => {
      const { store, feed } = source();
      const storeId = feed.storeId();
      if (storeId === null) throw new Error('no store node has responded yet');
      return claimName({ ...own, store, storeId }, context);
    }).pipe(retry({ delay }));
  }

  #remedy(rival: string): string {
    const [name, list] = [this.ports.name, followedName(this.ports.list)];
    return (
      `the application ${JSON.stringify(rival)} already has a follower ${name} of the list ${list}, and each would get only some ` +
      `of the owners. Give this follower another name, or set TRIPTYCH_FOLLOWERS=off. If that application has stopped for good ` +
      `or was renamed, run: triptych lists unfollow ${list} ${name}`
    );
  }
}

/** Returns null for a program in node_modules, such as a test runner, whose name says nothing about the application. */
function packageName(): string | null {
  if (process.argv[1]?.split(path.sep).includes('node_modules')) return null;
  return applicationOf()?.replace(/(?<!^)@.*$/, '') ?? null;
}
