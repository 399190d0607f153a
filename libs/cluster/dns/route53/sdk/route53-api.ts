/**
 * Calls Route 53 through the AWS SDK, which finds the credentials and retries throttled requests. This folder is a separate
 * bundle that is loaded only when needed, so other code may import only types from it.
 */
import {
  type Change,
  ChangeResourceRecordSetsCommand,
  GetChangeCommand,
  ListResourceRecordSetsCommand,
  type ResourceRecordSet,
  Route53Client,
} from '@aws-sdk/client-route-53';

export type RecordSet = ResourceRecordSet;

export class Route53Api {
  readonly #client = new Route53Client({
    // Route 53 is global, so the region only selects the partition.
    region: process.env['AWS_REGION'] || 'us-east-1',
    defaultsMode: 'standard',
    maxAttempts: 6,
    requestHandler: { connectionTimeout: 3_000, socketTimeout: 5_000 },
  });

  constructor(private readonly hostedZoneId: string) {}

  /** Returns the record sets of exactly this name. One page is enough, because a name has at most 100 sets of each type. */
  async list(name: string): Promise<RecordSet[]> {
    const command = new ListResourceRecordSetsCommand({ HostedZoneId: this.hostedZoneId, StartRecordName: name });
    const { ResourceRecordSets } = await this.#client.send(command);
    if (ResourceRecordSets === undefined) throw new Error('the response is not from Route 53');
    return ResourceRecordSets.filter(({ Name }) => Name === `${name}.`);
  }

  /** Applies all changes or none, and returns the id of the batch. */
  async change(changes: Change[]): Promise<string> {
    const command = new ChangeResourceRecordSetsCommand({ HostedZoneId: this.hostedZoneId, ChangeBatch: { Changes: changes } });
    return (await this.#client.send(command)).ChangeInfo!.Id!;
  }

  async isInSync(changeId: string): Promise<boolean> {
    return (await this.#client.send(new GetChangeCommand({ Id: changeId }))).ChangeInfo?.Status === 'INSYNC';
  }
}
