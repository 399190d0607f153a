/** Everything that the page shows, as one immutable value. */
import type { ConsoleState, ZoneSample } from '@app/contracts';
import { SAMPLES_KEPT } from './sparkline.js';

const ID_LENGTH_MAX = 128;

/** The progress or outcome of an action. */
export interface Notice {
  readonly text: string;
  readonly tone: 'pending' | 'done' | 'failed';
}

export interface ConsoleModel {
  /** `refused` means that the token is missing or invalid. */
  readonly connection: 'connecting' | 'live' | 'lost' | 'refused';
  /** Why the connection is lost or refused, as a sentence. */
  readonly cause: string;
  /** The last known state; null before the first event. */
  readonly state: ConsoleState | null;
  /** The user whose list was asked for. Until it arrives, `state.list` is still that of the previous user. */
  readonly user: string;
  /** The text of the User field. */
  readonly typedUser: string;
  /** Samples of the last minute by zone, oldest first. */
  readonly samples: Readonly<Record<string, readonly ZoneSample[]>>;
  /** Of the last action. */
  readonly notice: Notice | null;
}

export const initialModel = (user: string): ConsoleModel => ({
  connection: 'connecting',
  cause: '',
  state: null,
  user,
  typedUser: user,
  samples: {},
  notice: null,
});

/** Applies a server event, which carries either the whole state or the parts that changed. */
export function withEvent(model: ConsoleModel, event: string, data: string): ConsoleModel {
  if (event !== 'state' && event !== 'changed') return model;
  const parts = JSON.parse(data) as Partial<ConsoleState>;
  if (event === 'changed' && model.state === null) return model;
  const state = event === 'state' ? (parts as ConsoleState) : { ...model.state!, ...parts };
  return {
    ...model,
    connection: 'live',
    state,
    samples: parts.zones === undefined ? model.samples : samplesWith(model.samples, state.zones),
  };
}

/** Returns why the list of `user` must not be changed now, or null. A write applies only to the list that the page shows. */
export function writeObstacle({ typedUser, user: watched }: ConsoleModel, user: string, film: string): string | null {
  if (typedUser !== user || watched !== user)
    return `the page shows the list of ${user}, but the User field has another id. Press Watch first`;
  return idProblem('film', film);
}

/** Returns why a text is not a valid id, or null. */
export function idProblem(kind: 'user' | 'film', id: string): string | null {
  const [invalid] = /[^A-Za-z0-9._~-]/u.exec(id) ?? [];
  if (invalid !== undefined)
    return `the ${kind} id contains ${JSON.stringify(invalid)}, but may contain only A-Z a-z 0-9 . _ ~ -`;
  if (id.length > ID_LENGTH_MAX) return `the ${kind} id has ${id.length} characters, but may have at most ${ID_LENGTH_MAX}`;
  if (id === '') return `the ${kind} id is empty`;
  return id === '.' || id === '..' ? `a ${kind} id cannot be "${id}"` : null;
}

function samplesWith(samples: ConsoleModel['samples'], zones: ConsoleState['zones']): ConsoleModel['samples'] {
  const entries = zones.map(({ zone, sample }) => {
    const known = samples[zone] ?? [];
    // The same sample arrives again when something else about its zone changed.
    if (sample === null || known.at(-1)?.atMs === sample.atMs) return [zone, known] as const;
    return [zone, [...known.slice(1 - SAMPLES_KEPT), sample]] as const;
  });
  return Object.fromEntries(entries);
}
