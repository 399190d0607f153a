/** Kills and heals zones and regions through the console's API, using the console token. */
import { eventParser } from '@app/client/core';
import type { ActionAnswer, ConsoleRegionLink, ConsoleState } from '@app/contracts';
import { LIGHTS, type ZoneLight } from './zone-lights.js';

const RETRY_MS = 1_000;
/** The console sends an event every second. */
const SILENCE_MS = 5_000;

export interface ZoneStates {
  /** Whether this page may kill zones. */
  readonly canSwitch: boolean;
  readonly of: Readonly<Record<string, ZoneLight['state']>>;
  /** What the TV's region reports about the other regions. */
  readonly links: readonly ConsoleRegionLink[];
}

type Known = Pick<ConsoleState, 'cluster' | 'processes' | 'zones' | 'regions'>;

export function statesOf({ cluster, processes, zones, regions = [] }: Known): ZoneStates {
  const of: Record<string, ZoneLight['state']> = {};
  for (const { zone, state } of zones) {
    // For a TV, a zone is down if its gateway is.
    const isDown = processes.some(
      (one) => one.zone === zone && one.role === 'gateway' && /exited|paused|stopping/.test(one.state),
    );
    of[zone] = isDown && state === 'partly up' ? 'dead' : LIGHTS[state];
  }
  for (const { name, state, isJoining } of regions) of[name] = isJoining ? 'starting' : LIGHTS[state];
  const own = regions.filter(({ isOwn }) => isOwn)[0];
  return { canSwitch: cluster.faults, of, links: own ? own.links : [] };
}

/** Calls `listener` whenever a zone changes its state, and with no states whenever the console stops or is silent. */
export function watchZones(token: string, listener: (states: ZoneStates) => void, canSwitch = false): void {
  const again = (): void => {
    listener({ canSwitch, of: {}, links: [] });
    setTimeout(() => watchZones(token, listener, canSwitch), RETRY_MS);
  };
  readStates(token, (states) => {
    canSwitch = states.canSwitch;
    listener(states);
  }).then(again, again);
}

async function readStates(token: string, listener: (states: ZoneStates) => void): Promise<void> {
  const { body } = await fetch('/console/events', { headers: { authorization: `Bearer ${token}` }, cache: 'no-store' });
  const [reader, decoder, parse] = [body!.getReader(), new TextDecoder(), eventParser()];
  let known = null as Known | null;
  for (;;) {
    const silence = setTimeout(() => void reader.cancel().catch(() => {}), SILENCE_MS);
    const { done, value } = await reader.read();
    clearTimeout(silence);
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
