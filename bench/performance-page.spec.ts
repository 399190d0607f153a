import { expect, it } from 'vitest';
import { withAllFigures, withSingleFigures } from './performance-page.js';

const page = `# Performance

<!-- bench -->
Measured long ago.

### Goals
| figure | goal | measured |
|---|---|---|
| speed | at most 2 | 1 |
| size | at most 2 | 1 |

### Speed
old speed

### Size
old size
<!-- /bench -->

The end.
`;
const headings = '| figure | goal | measured |\n|---|---|---|';

it('a whole run replaces all figures and nothing else', () => {
  expect(withAllFigures(page, 'new')).toBe('# Performance\n\n<!-- bench -->\nnew\n<!-- /bench -->\n\nThe end.\n');
});

it('a part replaces its own section and goals, and says when it was measured', () => {
  const written = withSingleFigures(page, {
    goals: `${headings}\n| speed | at most 2 | 3, **missed** |`,
    sections: ['### Speed\nnew $& speed'],
    conditions: 'Measured today.',
  });
  expect(written).toBe(
    page
      .replace('| speed | at most 2 | 1 |', '| speed | at most 2 | 3, **missed** |')
      .replace('old speed', () => 'Measured today.\nnew $& speed'),
  );
});

it('a part that is new to the page is added after the others', () => {
  const written = withSingleFigures(page, {
    goals: `${headings}\n| noise | at most 2 | 1 |`,
    sections: ['### Noise\nnew noise'],
    conditions: 'Measured today.',
  });
  expect(written).toBe(
    page
      .replace('| size | at most 2 | 1 |', '$&\n| noise | at most 2 | 1 |')
      .replace('old size', '$&\n\n### Noise\nMeasured today.\nnew noise'),
  );
});
