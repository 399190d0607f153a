/** What a rollout needs from the probes in deploy/kubernetes. kubelets.release-spec.ts runs the rollout itself. */
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { expect, it } from 'vitest';

/** For the endpoints to reach every node's proxy. */
const PROPAGATION_S = 5;

const manifest = (file: string): any => load(readFileSync(`deploy/kubernetes/${file}`, 'utf8'));
const [store] = manifest('base/statefulset.yaml').spec.template.spec.containers;
const [gateway] = manifest('../../examples/new-app/deploy/kubernetes.yaml').items[0].spec.template.spec['<<'].containers;

it.each([store, gateway])('the container $name leaves the Service before its drain ends', ({ readinessProbe, env }) => {
  const drainS = env.find(({ name }: any) => name === 'TRIPTYCH_DRAIN_MS').value / 1_000;
  expect(readinessProbe.httpGet.path).toBe('/health/ready?scope=pod');
  expect(readinessProbe.periodSeconds * readinessProbe.failureThreshold + PROPAGATION_S).toBeLessThan(drainS);
});
