import { expect, it } from 'vitest';
import { triptych } from '../testing/triptych.js';

it.each([
  ['catalog remove', /give their ids, --file FILE or --all/],
  ['catalog remove --all --yes heat-1995', /--all cannot be used with ids/],
  ['catalog remove a/b', /"a\/b" is not a film id/],
  ['catalog export --json --format csv', /--json cannot be used with --format csv/],
  ['catalog export o.xlsx', /cannot write a \.xlsx file/],
  ['catalog export o.csv.gz', /cannot write a \.gz file/],
  ['catalog import f --column plot=x', /expected FIELD=NAME/],
  ['catalog import f --poster-base cdn', /expected an http or https URL/],
  ['import f --report r', /--report needs --user/],
  ['import f --column title=Name', /--column title needs --user/],
  ['import f --user ann --column device=x', /--column device does not apply with --user/],
  ['import f --user ann --table bookmarks', /not bookmarks/],
  ['import f --table favorites --round up', /--round applies only to ratings/],
  ['import redis://127.0.0.1 --user ann', /--user applies only to files/],
])('rejects `%s` before it connects', async (args, message) => {
  expect(await triptych(args.split(' '))).toMatchObject({ code: 2, errors: [expect.stringMatching(message)] });
});
