/** Kills and heals zones and regions through the console's API, using the console token. */
import { eventParser } from '@app/client/core';
import type { ActionAnswer, ConsoleProcess, ConsoleRegion, ConsoleRegionLink, ConsoleState } from '@app/contracts';
import type { ZoneLight } from './zone-lights.js';

const RETRY_MS = 1_000;

const OF_GATEWAY: Readonly<Record<ConsoleProcess['state'], ZoneLight['state']>> = {
  waiting: 'starting',
  starting: 'starting',
  running: 'well',
  paused: 'dead',
  stopping: 'dead',
  exited: 'dead',
  unreachable: 'silent',
};

export interface ZoneStates {
  /** Whether this page may kill zones. */
  readonly canSwitch: boolean;
  readonly of: Readonly<Record<string, ZoneLight['state']>>;
  /** What the TV's region reports about the other regions. */
  readonly links: readonly ConsoleRegionLink[];
}

type Known = Pick<ConsoleState, 'cluster' | 'processes' | 'zones' | 'regions'>;

/** From a TV's point of view, a zone is up if its gateway is up. */
export function statesOf({ cluster, processes, zones, regions = [] }: Known): ZoneStates {
  const of: Record<string, ZoneLight['state']> = {};
  for (const { zone, harm } of zones) {
    const gateway = processes.filter((process) => process.zone === zone && process.role === 'gateway')[0];
    of[zone] = gateway && harm !== 'cut' ? OF_GATEWAY[gateway.state] : 'dead';
  }
  for (const region of regions) of[region.name] = stateOfRegion(region);
  const own = regions.filter(({ isOwn }) => isOwn)[0];
  return { canSwitch: cluster.faults, of, links: own ? own.links : [] };
}

function stateOfRegion({ states, isCut, isJoining }: ConsoleRegion): ZoneLight['state'] {
  if (isJoining || states.some((state) => OF_GATEWAY[state] === 'starting')) return 'starting';
  if (states.indexOf('running') < 0) return 'dead';
  return isCut ? 'cut' : 'well';
}

/** Calls `listener` whenever a zone goes down or comes back, for as long as the page is open. */
export function watchZones(token: string, listener: (states: ZoneStates) => void): void {
  const again = (): void => void setTimeout(() => watchZones(token, listener), RETRY_MS);
  readStates(token, listener).then(again, again);
}

async function readStates(token: string, listener: (states: ZoneStates) => void): Promise<void> {
  const { body } = await fetch('/console/events', { headers: { authorization: `Bearer ${token}` }, cache: 'no-store' });
  const [reader, decoder, parse] = [body!.getReader(), new TextDecoder(), eventParser()];
  let known = null as Known | null;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    for (const { event, data } of parse(decoder.decode(value, { stream: true })).events) {
      const parts = JSON.parse(data) as Partial<ConsoleState>;
      // The first event has the whole state, and later events have only the changes.
      known = event === 'state' ? (parts as Known) : known && { ...known, ...parts };
      if (known && (parts.cluster || parts.processes || parts.zones || parts.regions)) listener(statesOf(known));
    }
  }
}

/** @returns a description of the outcome, for display */
export async function switchZone(token: string, zone: string, isOn: boolean): Promise<string> {
  const url = `/console/zones/${encodeURIComponent(zone)}/${isOn ? 'kill' : 'heal'}`;
  const response = await fetch(url, { method: 'POST', headers: { authorization: `Bearer ${token}` } });
  const { done, text, detail } = (await response.json()) as ActionAnswer & { readonly detail?: string };
  if (!done) return `${zone}: ${text || detail || response.status}`;
  return isOn ? `${zone} is down.` : `${zone} is back.`;
}
