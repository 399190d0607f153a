import { expect, it } from 'vitest';
import { testGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { type OpenApi, restApiPage } from './rest-api-page.js';
import { inlined } from '../../support/inlined-description.js';

it('the REST API reference is up to date (npm run docs)', async () => {
  const gateway = await testGateway();
  const { body } = await gateway.ask('GET', '/docs/json');
  await gateway.close();
  await expect(restApiPage(inlined(body) as OpenApi)).toMatchFileSnapshot('../../../docs/reference/rest-api.md');
});
