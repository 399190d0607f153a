/** A backup that hangs, or whose machine is lost, must not prevent the later ones. */
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { expect, it } from 'vitest';

it('the CronJob starts a run whatever became of the last one, and ends one that is stuck', () => {
  expect(load(readFileSync('deploy/kubernetes/backup.yaml', 'utf8'))).toMatchObject({
    spec: { concurrencyPolicy: 'Allow', jobTemplate: { spec: { activeDeadlineSeconds: expect.any(Number) as unknown } } },
  });
});

it('the systemd service has a timeout, which a oneshot service lacks by default', () => {
  expect(readFileSync('deploy/systemd/triptych-backup.service', 'utf8')).toMatch(/^TimeoutStartSec=\d+h$/m);
});
