/** Kills and heals zones through the console's API, using the console token. */
import { eventParser } from '@app/client/core';
import type { ActionAnswer, ConsoleProcess, ConsoleState } from '@app/contracts';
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
}

type Known = Pick<ConsoleState, 'cluster' | 'processes' | 'zones'>;

/** From a TV's point of view, a zone is up if its gateway is up. */
export function statesOf({ cluster, processes, zones }: Known): ZoneStates {
  const of: Record<string, ZoneLight['state']> = {};
  for (const { zone, harm } of zones) {
    const gateway = processes.filter((process) => process.zone === zone && process.role === 'gateway')[0];
    of[zone] = gateway && harm !== 'cut' ? OF_GATEWAY[gateway.state] : 'dead';
  }
  return { canSwitch: cluster.faults, of };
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
      if (known && (parts.cluster || parts.processes || parts.zones)) listener(statesOf(known));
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
