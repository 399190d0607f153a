import { APPLICATION_DEFINITIONS, APPLICATION_SETTING } from './definitions.js';
import type { DescribedSetting } from './describe-settings.js';

type Limits = Partial<Record<'callsPerSecond' | 'maxBytes', number>>;

/** Returns the limits that the store nodes enforce, by the name of the application. */
export function applicationLimitsOf(settings: readonly Pick<DescribedSetting, 'name' | 'value'>[]): Map<string, Limits> {
  const limits = new Map<string, Limits>();
  for (const { name, value } of settings) {
    const [, application, suffix] = APPLICATION_SETTING.exec(name) ?? [];
    if (application === undefined) continue;
    const { kind, field } = APPLICATION_DEFINITIONS[suffix as keyof typeof APPLICATION_DEFINITIONS];
    const limit = kind.read(value ?? '');
    if (Number.isFinite(limit)) limits.set(application, { ...limits.get(application), [field]: limit });
  }
  return limits;
}
