/** A store node without a gateway in its process polls the settings of other gateways, because hints would cost it more. */
import { expect, it } from 'vitest';
import type { StoreAgent } from '@app/cluster-agent';
import { followSettings, LiveSettings } from '@app/settings';
import { clientOf } from '@app/store-client/testing';
import { TestCluster } from '@app/store/testing';
import { Activity, type Clock, type SimClock, SkewedClock } from '@app/time';
import { RuntimeSettings } from '../../apps/favorites-service/src/admin/runtime-settings.js';

const MINUTE_MS = 60_000;

function processClock(sim: SimClock): Clock & { readonly activity: Activity } {
  const activity = new Activity(sim);
  activity.start();
  return Object.assign(new SkewedClock(sim), { activity });
}

it('asks for the settings 12 times a minute, or 4 times when idle, which is less than a reader with hints calls the store', () => {
  const cluster = new TestCluster({ seed: 3 });
  const clock = processClock(cluster.clock);
  const asked: string[] = [];
  const agent = {
    clock,
    processes: () => [{ name: 'gateway', role: 'gateway', address: {} }],
    call(name: string): Promise<object> {
      asked.push(name);
      return Promise.resolve({ version: null });
    },
  } as unknown as StoreAgent;
  new RuntimeSettings(null as never, agent, null as never).onModuleInit();
  const { store, transport } = clientOf(cluster);
  store.start();
  followSettings(new LiveSettings(), { store, clock }).subscribe();

  const callsPerMinute = (isActive: boolean): { polled: number; hinted: number } => {
    asked.length = transport.log.length = 0;
    for (let step = 0; step < 12; step++) {
      if (isActive) clock.activity.note();
      cluster.advance(MINUTE_MS / 6);
    }
    return { polled: asked.length / 2, hinted: transport.log.length / 2 };
  };
  expect(callsPerMinute(true).polled).toBe(12);
  cluster.advance(MINUTE_MS);
  const idle = callsPerMinute(false);
  expect(idle.polled).toBe(4);
  expect(idle.hinted).toBeGreaterThan(idle.polled);
});
