import { expect, it } from 'vitest';
import { typescriptFiles } from '../source-tree.js';
import { adminApiPage } from './admin-api-page.js';
import { ADMIN_ROUTES, GATEWAY, STORE } from './admin-routes.js';

const sources = typescriptFiles('apps', 'libs/nest', 'libs/cluster/admin-api').filter(
  ({ path }) => !/spec\.ts$|\/testing\//.test(path),
);
const factoryNames = new Set(
  sources.flatMap(({ text }) => [...text.matchAll(/^export function (\w+)\([^;]*?\): AdminRoute/gm)].map(([, name]) => name!)),
);

it.each([
  [['libs/nest/', 'apps/gateway/'], GATEWAY],
  [['apps/favorites-service/'], STORE],
])('the reference includes every route that %s serves', (folders, factories) => {
  const text = sources
    .filter(
      (file) => folders.some((folder) => file.path.startsWith(folder)) && /serveAdmin\(|FEATURE_ADMIN_ROUTES/.test(file.text),
    )
    .map((file) => file.text)
    .join();
  const served = [...factoryNames].filter((name) => text.includes(`${name}(`));
  expect(factories.map(({ name }) => name).sort()).toEqual(served.sort());
});

it('the admin API reference is up to date (npm run docs)', async () => {
  await expect(adminApiPage(ADMIN_ROUTES.gateway, ADMIN_ROUTES.store)).toMatchFileSnapshot(
    '../../../docs/reference/admin-api.md',
  );
});
