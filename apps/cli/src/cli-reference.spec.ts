import { plainOutput } from '@app/terminal';
import { expect, it } from 'vitest';
import { programOf } from './program.js';
import { referencePage } from './testing/reference-page.js';

it('docs/reference/cli.md is up to date; `npm run docs` regenerates it', async () => {
  const program = programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 });
  await expect(referencePage(program)).toMatchFileSnapshot('../../../docs/reference/cli.md');
});
