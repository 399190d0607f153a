import { expect, it } from 'vitest';
import { isSystemFile } from './system-files.js';

it.each([
  ...['.DS_Store', '._moment-000001.json', '.Trashes', '.fseventsd', 'Icon\r'],
  ...['Thumbs.db', 'Desktop.ini', '$RECYCLE.BIN', '$Recycle.Bin', 'System Volume Information'],
  ...['lost+found', '.Trash-1000', '.zfs', '.snapshot', '.nfs000000000012abcd00000001'],
  ...['@eaDir', '#recycle', '@Recycle', '.@__thumb', 'a1-000001_$folder$', '.bzEmpty'],
])('%j is a system file', (name) => {
  expect(isSystemFile(name)).toBe(true);
});

it.each([
  ...['moment-000001.json', 'a1-000001', 'log-0000000000000001', 'cluster.json', 'lock', 'restoring'],
  ...['.git', '.ssh', '.bashrc', 'photos', 'my.DS_Store', 'Thumbs.db.bak', 'snapshot'],
])('%j is not a system file', (name) => {
  expect(isSystemFile(name)).toBe(false);
});
