import { expect, it } from 'vitest';
import { VARIABLE_DESCRIPTIONS } from '../../../libs/platform/environment/testing/variable-descriptions.js';
import { configurationPage, PROGRAMS } from './configuration-page.js';

it('every variable has exactly one description, and every description has a variable', () => {
  const variables = new Set(Object.values(PROGRAMS).flatMap(Object.keys));
  expect(Object.values(VARIABLE_DESCRIPTIONS).flatMap(Object.keys).sort()).toEqual([...variables].sort());
});

it('the configuration reference is up to date (npm run docs)', async () => {
  await expect(configurationPage()).toMatchFileSnapshot('../../../docs/reference/configuration.md');
});
