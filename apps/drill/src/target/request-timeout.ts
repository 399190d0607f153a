import { type ClusterConnection, readSettings } from '@app/cluster-admin';
import { DEFAULT_SETTINGS, definitionOf, type DescribedSetting } from '@app/settings';

const NAME = 'request-timeout';

/** Returns the gateways' request timeout in ms. Assumes the default if only URLs are known, or no gateway reports its settings. */
export async function requestTimeoutOf(cluster: ClusterConnection | null): Promise<number> {
  const report = cluster && (await readSettings(cluster, { name: NAME }).catch(() => null));
  const text = (report?.result as { settings: DescribedSetting[] } | undefined)?.settings[0]?.value;
  return (definitionOf(NAME)!.kind.read(text ?? '') as number | undefined) ?? DEFAULT_SETTINGS.requestTimeoutMs;
}
