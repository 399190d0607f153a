/**
 * Chooses the user, device and operation for each arrival. If a device is busy, another device of the same user takes the
 * operation, because queueing it would turn the open loop into a closed one.
 */
import type { Level } from '@app/history';
import type { SeededRandom } from '@app/time';
import { type Action, type ListWrite, PAGE } from './action.js';
import { Device, type DeviceProfile, type DeviceEnvironment } from './device.js';
import { LINEARIZABLE_FILMS, LINEARIZABLE_SHARE, LINEARIZABLE_USERS, type LoadPlan, type Mix, PLAIN_USERS } from './load-plan.js';
import type { DeviceKind } from './sample.js';
import { Zipf } from './zipf.js';

/** Fraction of adds whose film is never removed, so that a lost add is still detectable at the end. */
const KEPT_SHARE = 0.2;

interface LevelProfile {
  readonly weight: number;
  readonly readLevel: Level;
  readonly writeLevel: Level;
  readonly fallback: Level | null;
  readonly keepsToken: boolean;
}

const LEVEL_PROFILES: readonly LevelProfile[] = [
  { weight: 50, readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null, keepsToken: false },
  { weight: 10, readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null, keepsToken: true },
  { weight: 20, readLevel: 'SESSION', writeLevel: 'SESSION', fallback: null, keepsToken: true },
  { weight: 10, readLevel: 'ONE', writeLevel: 'QUORUM', fallback: null, keepsToken: false },
  { weight: 10, readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: 'ONE', keepsToken: false },
];
const LINEARIZABLE: LevelProfile = {
  weight: 1,
  readLevel: 'LINEARIZABLE',
  writeLevel: 'LINEARIZABLE',
  fallback: null,
  keepsToken: false,
};

export interface Visit {
  readonly device: Device;
  readonly action: Action;
  readonly release: () => void;
}

export class Population {
  readonly #users: Zipf;
  readonly #idle = new Map<string, Device[]>();
  readonly #kept = new Map<string, number>();
  readonly #own: ReadonlySet<string>;
  #devices = 0;

  constructor(
    private readonly plan: LoadPlan,
    private readonly environment: DeviceEnvironment,
    private readonly random: SeededRandom,
  ) {
    this.#users = new Zipf(plan.users, plan.skew);
    this.#own = new Set(ownUsers(plan));
  }

  /** Whether this generator sends the requests of a device. Other devices exist only to keep the random sequence the same. */
  owns(device: Device): boolean {
    return this.#own.has(device.profile.user);
  }

  /** Skips the visits of other generators. */
  nextOwn(): Visit {
    for (;;) {
      const visit = this.next();
      if (this.owns(visit.device)) return visit;
      visit.release();
    }
  }

  next(): Visit {
    const { plan, random } = this;
    const isLinearizable = random.fraction() < LINEARIZABLE_SHARE && plan.hasLinearizable !== false;
    const user = isLinearizable ? random.pick(linearizableUsers(plan)) : userName(plan, this.#users.draw(random));
    const kind: DeviceKind = random.fraction() < plan.roamingShare ? 'roaming' : 'zone';
    const home = random.below(plan.gateways.length);
    const action = this.#action(user, isLinearizable);
    const key = `${user}/${kind}/${kind === 'zone' ? home : ''}`;
    const idle = this.#idle.get(key) ?? [];
    this.#idle.set(key, idle);
    const levels = isLinearizable ? LINEARIZABLE : weighted(LEVEL_PROFILES, random);
    // Draw even if no device is idle, so that the random sequence does not depend on response times.
    const which = random.fraction();
    const [idleDevice] = idle.splice(Math.floor(which * idle.length), 1);
    const device = idleDevice ?? new Device(this.#profile(user, kind, home, levels), this.environment);
    return { device, action, release: () => void idle.push(device) };
  }

  #profile(user: string, kind: DeviceKind, home: number, levels: LevelProfile): DeviceProfile {
    const { readLevel, writeLevel, fallback, keepsToken } = levels;
    return { name: `${kind}-${this.#devices++}`, user, kind, home, readLevel, writeLevel, fallback, keepsToken };
  }

  #action(user: string, isLinearizable: boolean): Action {
    const { plan, random } = this;
    const { list, add, remove } = plan.mix;
    const kind = weightedKind(isLinearizable ? { list, add, remove, move: 0, home: 0 } : plan.mix, random);
    if (kind === 'list' || kind === 'home') return { kind };
    if (kind === 'add' || kind === 'remove' || kind === 'move') return this.#write(kind, user, isLinearizable);
    const route = plan.routes![kind]!;
    if (route.checkedAs !== undefined) return { ...this.#write(route.checkedAs, user, false), own: { name: kind, route } };
    return { kind: `route:${kind}`, route, film: filmName(plan, random.below(2 * plan.listSize)) };
  }

  #write(kind: ListWrite['kind'], user: string, isLinearizable: boolean): ListWrite {
    const { otherBodies } = this.plan;
    const film = this.#film(kind, user, isLinearizable);
    if (kind !== 'add' || otherBodies === undefined) return { kind, film };
    // One index is past the end, and stands for the list's own body.
    return { kind, film, body: otherBodies[Math.floor(this.random.fraction() * (otherBodies.length + 1))] };
  }

  #film(kind: ListWrite['kind'], user: string, isLinearizable: boolean): string {
    const { plan, random } = this;
    if (kind === 'add' && !isLinearizable && random.fraction() < KEPT_SHARE) {
      const kept = this.#kept.get(user) ?? 0;
      // Leave room for the other films, so that the list still fits in one page.
      if (kept < PAGE - 2 * plan.listSize) {
        this.#kept.set(user, kept + 1);
        return plan.films?.[2 * plan.listSize + kept] ?? `kept-${kept}`;
      }
    }
    return filmName(plan, random.below(isLinearizable ? LINEARIZABLE_FILMS : 2 * plan.listSize));
  }
}

type Names = Pick<LoadPlan, 'userPrefix' | 'hasLinearizable'>;
export const userName = ({ userPrefix }: Names, index: number): string => `${userPrefix}${index}`;
export const filmName = ({ films }: Pick<LoadPlan, 'films'>, index: number): string => films?.[index] ?? `film-${index}`;
export const isMadeUpFilm = (id: string): boolean => /^(film|kept)-\d+$/.test(id);
/** Returns all users: first those with linearizable lists and plain devices, then the others from most to least active. */
export const allUsers = (plan: Names & Pick<LoadPlan, 'users' | 'requestTimeoutMs' | 'list'>): string[] => [
  ...linearizableUsers(plan),
  ...(plan.requestTimeoutMs === undefined ? [] : plainUsers(plan)),
  ...(plan.list?.fields === undefined ? [] : [editingUser(plan)]),
  ...Array.from({ length: plan.users }, (_, index) => userName(plan, index)),
];
/** Returns the users of one generator. Users are assigned round-robin, so that each generator has active and inactive users. */
export const ownUsers = (plan: LoadPlan): string[] =>
  allUsers(plan).filter((_, index) => index % (plan.generators ?? 1) === (plan.generatorIndex ?? 0));
export const linearizableUsers = ({ userPrefix, hasLinearizable = true }: Names): string[] =>
  Array.from({ length: hasLinearizable ? LINEARIZABLE_USERS : 0 }, (_, index) => `${userPrefix}one-${index}`);
export const editingUser = ({ userPrefix }: Names): string => `${userPrefix}editing`;
/** The user with whom the generators try out values. No history includes this user. */
export const probingUser = ({ userPrefix }: Names): string => `${userPrefix}probing`;
export const plainUsers = ({ userPrefix }: Names): string[] =>
  Array.from({ length: PLAIN_USERS }, (_, index) => `${userPrefix}plain-${index}`);

function weighted<T extends { readonly weight: number }>(items: readonly T[], random: SeededRandom): T {
  let left = random.fraction() * items.reduce((sum, { weight }) => sum + weight, 0);
  return items.find(({ weight }) => (left -= weight) < 0) ?? items[0]!;
}

function weightedKind(mix: Mix, random: SeededRandom): string {
  const kinds = Object.entries(mix).map(([kind, weight]) => ({ kind, weight }));
  return weighted(kinds, random).kind;
}
