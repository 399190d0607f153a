import { expect, it } from 'vitest';
import { bucketPlace } from './bucket-location.js';

it('a location names a bucket and a prefix', () => {
  expect(bucketPlace('s3://films//a/b/')).toEqual({ bucket: 'films', prefix: 'a/b/' });
  expect(bucketPlace('s3://films')).toEqual({ bucket: 'films', prefix: '' });
});

it.each(['s3://', 's3:///films', 's3://UPPER/x', 's3://films/../x', 's3://host:9000/films'])('%s is rejected', (location) => {
  expect(() => bucketPlace(location)).toThrow('expected s3://BUCKET/PREFIX');
});
