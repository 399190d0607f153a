import path from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../repository/source-tree.js';
import { lacks } from '../../support/capability.js';
import { NO_PROMETHEUS, promtool } from '../../support/prometheus.js';

it.skipIf(lacks('prometheus', NO_PROMETHEUS))('the alerts are valid, and fire when they should', () => {
  const checked = promtool(['check', 'rules', path.join(ROOT, 'monitoring/alerts.yml')]);
  expect(checked.ok, checked.said).toBe(true);
  const tested = promtool(['test', 'rules', path.join(ROOT, 'test/system/monitoring/alerts.test.yml')]);
  expect(tested.ok, tested.said).toBe(true);
});
