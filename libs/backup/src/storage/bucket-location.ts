/** The location of a backup in a bucket: s3://BUCKET/PREFIX. */
import { CommandError } from '@app/terminal';

export interface BucketPlace {
  readonly bucket: string;
  /** The common prefix of the backup's objects. It is empty, or ends with a slash. */
  readonly prefix: string;
}

const LOCATION = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/;

export const isBucket = (location: string): boolean => location.startsWith('s3://');

/** @throws CommandError unless the location is s3://BUCKET or s3://BUCKET/PREFIX */
export function bucketPlace(location: string): BucketPlace {
  const [, bucket, path = ''] = LOCATION.exec(location) ?? [];
  const parts = path.split('/').filter((part) => part !== '');
  if (bucket === undefined || parts.some((part) => part === '.' || part === '..'))
    throw new CommandError(`${location} is not a bucket: expected s3://BUCKET/PREFIX`);
  return { bucket, prefix: parts.map((part) => `${part}/`).join('') };
}
