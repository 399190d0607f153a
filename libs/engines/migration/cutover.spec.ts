import { checkHistory } from '@app/history';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Side } from './migration-plan.js';
import { MigratingDevices } from './testing/migrating-devices.js';

type Step = 'both stores have each write' | 'writes are held while the gateways change stores';

/**
 * Runs the steps of a migration as the commands do.
 * @param without a step to omit
 */
function migrate(devices: MigratingDevices, without?: Step): void {
  devices.clock.advance(500);
  devices.copy();
  devices.clock.advance(200);
  if (without !== 'both stores have each write') devices.apply({ writesBoth: true });
  while (!devices.copy().isEqual);
  devices.clock.advance(500);
  changeStore(devices, 'new', without);
}

function changeStore(devices: MigratingDevices, serving: Side, without?: Step): void {
  const holdsWrites = without !== 'writes are held while the gateways change stores';
  devices.apply({ holdsWrites });
  devices.apply({ serving });
  devices.apply({ holdsWrites: false });
  devices.clock.advance(500);
}

describe('a migration, while devices add, remove and read through two gateways that follow its steps one after the other', () => {
  it('loses no acknowledged add, and brings no removed film back, there and back again', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const devices = new MigratingDevices(seed);
        migrate(devices);
        changeStore(devices, 'old');
        changeStore(devices, 'new');
        devices.apply({ writesBoth: false });
        devices.clock.advance(500);
        devices.apply({ writesBoth: true });
        while (!devices.copy('new').isEqual);
        changeStore(devices, 'old');
        devices.apply({ writesBoth: false });
        devices.clock.advance(500);
        devices.end();
        expect(devices.history.length).toBeGreaterThan(300);
        expect(devices.history.filter(({ outcome }) => outcome !== 'acknowledged')).toEqual([]);
        expect(checkHistory(devices.history)).toEqual([]);
      }),
      { seed: 25, numRuns: 60 },
    );
  });

  it.each<Step>(['both stores have each write', 'writes are held while the gateways change stores'])(
    'would be caught if it did not wait until %s',
    (without) => {
      const isCaught = [...Array(20).keys()].some((seed) => {
        const devices = new MigratingDevices(seed);
        migrate(devices, without);
        for (const side of ['old', 'new', 'old', 'new', 'old'] as const) changeStore(devices, side, without);
        devices.end();
        return checkHistory(devices.history).length > 0;
      });
      expect(isCaught).toBe(true);
    },
  );
});
