/** Admin calls for the runtime settings. Any gateway accepts them. */
import { lastValueFrom } from 'rxjs';
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, authorOf } from '@app/admin-api';
import { readTime, TIME_EXPECTED } from '@app/environment';
import { TriptychError } from '@app/contracts';
import { changeSettings, type ChangeSettingsPorts, describeHistory, describeSettings, type LiveSettings } from '@app/settings';

/** Collapses text to a single line, because it is shown in tables. */
const line = (most: number) =>
  z
    .string()
    .transform((text) => text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim())
    .pipe(z.string().min(1).max(most));
const Change = z.strictObject({ set: z.record(z.string(), z.string().nullable()), by: line(128), reason: line(500).optional() });

/** @param environment the process environment, used to mark the settings that come from a variable */
export function settingsRoutes(
  settings: LiveSettings,
  environment: Readonly<Record<string, string | undefined>>,
  ports: ChangeSettingsPorts & { readonly isMigrating?: boolean },
): AdminRoute[] {
  const variables = new Set(Object.keys(environment).filter((name) => environment[name]));
  const describe = (untilMs?: number) => describeSettings(settings.changes, settings.own, variables, untilMs);
  const post = adminRoute(ADMIN_API.changeSettings, {
    description:
      'Changes settings for all gateways. The body is `{"set": {"read-level": "session", "user-limit": null}, "by": ' +
      '"ann", "reason": "zone-b is slow"}`, where null unsets a setting and `reason` is optional. Returns `{"version": ' +
      '8, "changed": [...]}` once a quorum has stored the change. A gateway has applied the change when it reports at ' +
      'least that version.',
    body: Change,
    handle(request, _, caller) {
      // A restored backup can bring the settings of a migration that this cluster does not have.
      const isMigration = ports.isMigrating === false && Object.values(request.set).every((text) => text === null);
      return lastValueFrom(changeSettings({ ...request, by: authorOf(caller, request.by), isMigration }, ports));
    },
  });
  return [
    adminRoute(ADMIN_API.settings, {
      description:
        'Returns `{"version": 7, "settings": [...]}`. Each setting has its `name`, `value` and source (`from`). If it was ' +
        'changed at run time, `changed` gives the time, author and reason.',
      handle: () => ({ version: settings.version, settings: describe() }),
    }),
    adminRoute(ADMIN_API.settingsAt, {
      description:
        'Returns the settings that were in effect at a time such as `2026-12-24T18:00:00Z`, in the same form as ' +
        '`GET /admin/settings`.',
      handle: (_, { time }) => {
        const atMs = readTime(time);
        if (atMs === undefined) throw new TriptychError('REQUEST_INVALID', `expected ${TIME_EXPECTED}`);
        return { version: settings.version, settings: describe(atMs) };
      },
    }),
    adminRoute(ADMIN_API.settingsHistory, {
      description: 'Returns `{"version": 7, "history": [...]}`, with the oldest change first.',
      handle: () => ({ version: settings.version, history: describeHistory(settings.changes) }),
    }),
    post,
  ];
}
