/** The manifests in deploy/kubernetes fit together, and their settings are those of a cluster that starts. */
import { readFileSync } from 'node:fs';
import { backupConfiguration, gatewayConfiguration, storeConfiguration } from '@app/environment';
import { checkLayout } from '@app/store';
import { loadAll } from 'js-yaml';
import { beforeAll, describe, expect, it } from 'vitest';

interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly readinessProbe: { readonly httpGet: { readonly port: string } };
  readonly livenessProbe: { readonly httpGet: { readonly port: string } };
  readonly startupProbe?: {
    readonly httpGet: { readonly port: string };
    readonly periodSeconds: number;
    readonly failureThreshold: number;
  };
  readonly volumeMounts: readonly { readonly name: string }[];
}
interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data: Record<string, string>;
  readonly spec: {
    readonly serviceName: string;
    readonly selector: Record<string, unknown> & { readonly matchLabels: Record<string, string> };
    readonly template: {
      readonly metadata: { readonly labels: Record<string, string> };
      readonly spec: {
        readonly terminationGracePeriodSeconds: number;
        readonly containers: readonly [Container];
        readonly volumes: readonly { readonly name: string }[];
      };
    };
    readonly jobTemplate?: { readonly spec: Pick<Manifest['spec'], 'template'> };
    readonly volumeClaimTemplates?: readonly { readonly metadata: { readonly name: string } }[];
  };
}

const ZONES = ['a', 'b', 'c'];
const manifestsIn = (file: string, zone = ''): Manifest[] =>
  loadAll(
    readFileSync(`deploy/kubernetes/${file}`, 'utf8')
      .replaceAll('${ZONE}', zone)
      .replaceAll('${PLACE}', `place-${zone}`)
      .replaceAll('${NAMESPACE}', 'films'),
  ) as Manifest[];

let shared: Manifest[];
let pods: Manifest[];
beforeAll(() => {
  shared = manifestsIn('cluster.yaml');
  pods = ZONES.flatMap((zone) => manifestsIn('zone.yaml', zone));
});

/** What the process sees, as Kubernetes puts it together. */
function environmentOf({
  metadata,
  spec,
}: {
  readonly metadata: Manifest['metadata'];
  readonly spec: Pick<Manifest['spec'], 'template'>;
}): Record<string, string> {
  const own = spec.template.spec.containers[0].env.map(({ name, value, valueFrom }) => [
    name,
    valueFrom?.fieldRef.fieldPath === 'metadata.name' ? `${metadata.name}-0` : value!,
  ]);
  return { ...shared.find(({ kind }) => kind === 'ConfigMap')!.data, ...(Object.fromEntries(own) as Record<string, string>) };
}

describe('deploy/kubernetes', () => {
  it('starts the members of a cluster that survives the loss of a zone, under the names that they have for each other', () => {
    const stores = pods.filter(({ kind }) => kind === 'StatefulSet');
    const configurations = stores.map((store) => storeConfiguration(environmentOf(store)));
    const [{ members, replicationFactor, survive }] = configurations as [(typeof configurations)[number]];
    expect(checkLayout(members, replicationFactor, survive)).toEqual({ ok: true });
    expect(survive).toBe('zone');
    const running = stores.map((store, index) => ({
      node: `${store.metadata.name}-0`,
      host: `${store.metadata.name}-0.${store.spec.serviceName}.films.svc.cluster.local.`,
      zone: configurations[index]!.zone,
      port: configurations[index]!.wirePort,
    }));
    expect(members.map(({ node, host, zone, port }) => ({ node, host, zone, port }))).toEqual(running);
  });

  it('has no short name that a resolver or a container runtime could look up on the internet', () => {
    const { members, seeds } = storeConfiguration(environmentOf(pods[0]!));
    expect(seeds.map(({ host }) => host)).toEqual(members.map(({ host }) => host));
    expect(members.filter(({ host }) => !host.endsWith('.svc.cluster.local.'))).toEqual([]);
    const jobs = [manifestsIn('backup.yaml')[0]!.spec.jobTemplate!.spec, manifestsIn('restore.yaml', 'a')[1]!.spec];
    const images = [...pods.map(({ spec }) => spec), ...jobs].map(({ template }) => template.spec.containers[0].image);
    expect(new Set(images)).toEqual(new Set(['registry.example/triptych']));
  });

  it('gives gateways the same members, and time to drain', () => {
    const gateways = pods.filter(({ kind }) => kind === 'Deployment');
    expect(gateways).toHaveLength(3);
    for (const gateway of gateways) {
      const { members, drainNoticeMs } = gatewayConfiguration(environmentOf(gateway));
      expect(members.map(({ zone }) => zone)).toEqual(['zone-a', 'zone-b', 'zone-c']);
      expect(gateway.spec.template.spec.terminationGracePeriodSeconds * 1_000).toBeGreaterThanOrEqual(drainNoticeMs + 15_000);
    }
  });

  it('backs up that cluster, and restores each store node into its volume', () => {
    const backup = manifestsIn('backup.yaml')[0]!.spec.jobTemplate!.spec;
    const [{ seeds, clusterId }] = pods
      .filter(({ kind }) => kind === 'StatefulSet')
      .map((store) => storeConfiguration(environmentOf(store))) as [ReturnType<typeof storeConfiguration>];
    expect(backupConfiguration(environmentOf({ metadata: { name: 'backup' }, spec: backup }))).toMatchObject({
      clusterId,
      seeds,
      keyFile: '/run/triptych/backup.key',
      secretFile: '/run/triptych/cluster.secret',
    });
    const location = (job: Pick<Manifest['spec'], 'template'>, flag: string): string => {
      const { args } = job.template.spec.containers[0];
      return args[args.indexOf(flag) + 1]!;
    };
    const isWhole = ({
      template: {
        spec: {
          containers: [{ volumeMounts }],
          volumes,
        },
      },
    }: Pick<Manifest['spec'], 'template'>): void =>
      expect(volumeMounts.map(({ name }) => name).toSorted()).toEqual(volumes.map(({ name }) => name).toSorted());
    isWhole(backup);
    for (const zone of ZONES) {
      const [volume, job] = manifestsIn('restore.yaml', zone) as [Manifest, Manifest];
      isWhole(job.spec);
      const store = pods.find(({ kind, metadata }) => kind === 'StatefulSet' && metadata.name === `store-${zone}`)!;
      const { nodeId, dataDirectory, zone: of } = storeConfiguration(environmentOf(store));
      expect(storeConfiguration(environmentOf(job))).toMatchObject({ nodeId, dataDirectory, zone: of });
      expect(volume.metadata.name).toBe(`${store.spec.volumeClaimTemplates![0]!.metadata.name}-${store.metadata.name}-0`);
      expect(location(job.spec, '--from')).toBe(location(backup, '--to'));
    }
  });

  it('lets store nodes start and find each other while none is ready, and restarts none for not being ready', () => {
    const service = shared.find(({ kind, metadata }) => kind === 'Service' && metadata.name === 'store');
    expect(service?.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
    const live = { httpGet: { path: '/health/live' } };
    const container = { readinessProbe: { httpGet: { path: '/health/ready' } }, livenessProbe: live, startupProbe: live };
    const store = { spec: { replicas: 1, template: { spec: { containers: [container] } } } };
    expect(pods.filter(({ kind }) => kind === 'StatefulSet')).toMatchObject(ZONES.map(() => store));
  });

  it('gives a store node an hour to recover after a power cut', () => {
    const probes = pods
      .filter(({ kind }) => kind === 'StatefulSet')
      .map(({ spec }) => spec.template.spec.containers[0].startupProbe);
    expect(probes.map((probe) => probe && [probe.httpGet.port, probe.periodSeconds * probe.failureThreshold])).toEqual(
      ZONES.map(() => ['metrics', 3_600]),
    );
  });

  it('names only ports, volumes and labels that exist', () => {
    for (const { spec } of pods) {
      const {
        containers: [container],
        volumes,
      } = spec.template.spec;
      const ports = container.ports.map(({ name }) => name);
      expect(ports).toEqual(
        expect.arrayContaining([container.readinessProbe.httpGet.port, container.livenessProbe.httpGet.port]),
      );
      const mounted = [
        ...volumes.map(({ name }) => name),
        ...(spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name),
      ];
      expect(container.volumeMounts.map(({ name }) => name).toSorted()).toEqual(mounted.toSorted());
      expect(spec.template.metadata.labels).toEqual(spec.selector.matchLabels);
    }
    const apps = new Set(pods.map(({ spec }) => spec.template.metadata.labels['app']));
    const selected = shared
      .filter(({ spec }) => spec !== undefined)
      .map(({ spec }) => (spec.selector.matchLabels ?? spec.selector)['app']);
    expect(new Set(selected)).toEqual(apps);
  });
});
