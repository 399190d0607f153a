/** Everything that the page shows, as one immutable value. */
import type { ConsoleState, ZoneSample } from '@app/contracts';
import { SAMPLES_KEPT } from './sparkline.js';
import { describeZones } from './zone-status.js';

export interface ConsoleModel {
  /** `refused` means that the token is missing or invalid. */
  readonly connection: 'connecting' | 'live' | 'lost' | 'refused';
  /** The last known state; null before the first event. */
  readonly state: ConsoleState | null;
  readonly user: string;
  /** Samples of the last minute by zone, oldest first. */
  readonly samples: Readonly<Record<string, readonly ZoneSample[]>>;
  /** The outcome of the last action, also read out by screen readers. */
  readonly notice: string;
}

export const initialModel = (user: string): ConsoleModel => ({
  connection: 'connecting',
  state: null,
  user,
  samples: {},
  notice: '',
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

/** Returns the status of all zones as one line, which screen readers announce when it changes. */
export function summaryOf({ connection, state }: ConsoleModel): string {
  if (state === null) return '';
  return connection === 'live' ? describeZones(state) : 'Connection lost. Showing the last known state.';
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
