import { MetricsText } from '@app/metrics';
import type { RegionsStatus } from '@app/store';
import { testRegions } from '@app/store/testing';
import { expect, it } from 'vitest';
import { regionMetrics } from './region-metrics.js';

function linesOf(status: RegionsStatus): string[] {
  const text = new MetricsText();
  regionMetrics(text, status);
  return text.toString().split('\n');
}

it('reports the watermark of each linked region, or 0 until it exists, and nothing without links', () => {
  const world = testRegions({ regions: ['us', 'eu'], linked: false });
  expect(linesOf(world.status('eu')).join('')).toBe('');
  world.link('us', 'eu');
  const watermark = 'triptych_region_watermark_timestamp_seconds{region="eu",linked_region="us"}';
  expect(linesOf(world.status('eu'))).toContain(`${watermark} 0`);
  expect(linesOf(world.status('eu'))).toContain('triptych_region_serving{region="eu"} 0');
  world.advance(10_000);
  const line = linesOf(world.status('eu')).find((each) => each.startsWith(watermark))!;
  const ageSeconds = world.clock.wallMs() / 1_000 - Number(line.split(' ')[1]);
  expect(ageSeconds).toBeGreaterThan(0);
  expect(ageSeconds).toBeLessThan(11);
});
