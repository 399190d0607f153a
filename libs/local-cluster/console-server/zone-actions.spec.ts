import { zoneId } from '@app/contracts';
import { beforeEach, describe, expect, it } from 'vitest';
import type { ProcessRecord } from '@app/cluster-admin';
import { ZoneActions } from './zone-actions.js';

/** Calls to the supervisor and to the zone faults, in order. */
let asked: string[];
let keptBy: string[];
beforeEach(() => ([asked, keptBy] = [[], []]));

const process: ProcessRecord = {
  name: 'a1',
  role: 'store',
  zone: zoneId('zone-a'),
  region: 'local',
  host: 'h',
  port: 1,
  adminPort: 2,
  dataDirectory: null,
  pid: 1,
  state: 'running',
  since: '',
  exit: null,
};
const TEXTS = { start: 'started', stop: 'stopped', resume: 'was not paused', kill: 'killed', pause: 'paused' };
const actions = (hasFaults = true) =>
  new ZoneActions(
    {
      processes: [process],
      act: async (action, target) => {
        asked.push(`${action} ${target}`);
        return [{ name: 'a1', done: true, text: TEXTS[action] }];
      },
    },
    {
      inject: async (zone, fault) => {
        asked.push(`${fault} ${zone}`);
        return 4;
      },
      heal: async (zone) => {
        asked.push(`heal ${zone}`);
        return { lifted: 4, keptBy };
      },
    },
    hasFaults,
  );

describe('a fault in a zone', () => {
  it('is refused without --faults, whatever its kind; healing is not', async () => {
    const off = actions(false);
    for (const action of ['kill', 'pause', 'slow', 'cut'] as const)
      await expect(off.act(action, 'zone-a')).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
    expect(asked).toEqual([]);
    expect(await off.act('heal', 'zone-a')).toMatchObject({ done: true });
  });

  it('is refused for an unknown zone', async () => {
    await expect(actions().act('kill', 'zone-z')).rejects.toMatchObject({ code: 'ROUTE_UNKNOWN' });
    expect(asked).toEqual([]);
  });

  it('comes from the supervisor for kill and pause, and from link rules for slow and cut', async () => {
    const zones = actions();
    expect(await zones.act('kill', 'zone-a')).toEqual({ done: true, text: 'a1 killed' });
    await zones.act('pause', 'zone-a');
    await zones.act('slow', 'zone-a');
    expect(await zones.act('cut', 'zone-a')).toEqual({ done: true, text: 'zone-a is cut off (4 link rules)' });
    expect(asked).toEqual(['kill zone-a', 'pause zone-a', 'slow zone-a', 'cut zone-a']);
  });
});

describe('healing a zone', () => {
  it('resumes, removes the rules and starts, in this order', async () => {
    expect(await actions().act('heal', 'zone-a')).toEqual({
      done: true,
      text: 'zone-a healed: 1 started, 0 resumed, 4 link rules removed',
    });
    expect(asked).toEqual(['resume zone-a', 'heal zone-a', 'start zone-a']);
  });

  it('is reported as failed while a process still has a rule', async () => {
    keptBy = ['b1'];
    expect(await actions().act('heal', 'zone-a')).toEqual({
      done: false,
      text: 'b1 could not remove the link rules for zone-a: heal it again',
    });
  });
});
