import { expect, it } from 'vitest';
import { typescriptPage } from './typescript-page.js';

it('the list of TypeScript exports is up to date (npm run docs)', async () => {
  await expect(typescriptPage()).toMatchFileSnapshot('../../docs/reference/typescript.md');
});
