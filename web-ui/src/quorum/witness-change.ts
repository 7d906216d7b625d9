/** The actions that select each kind of witness. The service carries out the steps. */
import {
  combine,
  command,
  request,
  routed,
  setQuorum,
  WAIT_TIMEOUT_MS,
  withTimeout,
  WITNESS_TIMEOUT_MS,
  type Action,
  type QuorumModel,
} from '../api/actions';

/** Adds a spare disk to the cluster as `resource`, and makes it the witness. */
export function useSpareDisk(model: QuorumModel, resource: string, disk: string): Action {
  const add = routed('', '', ['disk add', disk, '--name', resource, '--wait'], {
    ...request('POST', ['disks', disk, 'resource'], { Name: resource }, '?wait=60'),
    timeoutMs: WAIT_TIMEOUT_MS,
  });
  return combine('Apply', 'Configure the witness', [add, setQuorum(model, resource)]);
}

export const useShare = (path: string): Action =>
  withTimeout(
    WITNESS_TIMEOUT_MS,
    command('Apply', 'Configure the witness', ['quorum set'], { 'file-share-witness': path }),
  );

export interface StorageAccount {
  AccountName: string;
  AccessKey: string;
  Endpoint: string;
}

/** Without an account, a lab uses its own witness server. */
export function useCloudWitness(account?: StorageAccount): Action {
  // Commands are shown on screen, so the key is not part of the command.
  const options =
    account === undefined
      ? []
      : [
          '--account-name',
          account.AccountName,
          '--access-key-file',
          'KEY_FILE',
          '--endpoint',
          account.Endpoint,
        ];
  return routed('Apply', '', ['quorum set', '--cloud-witness', ...options], {
    ...request('PUT', ['quorum', 'cloud-witness'], { ...account }, '?wait=10'),
    timeoutMs: WITNESS_TIMEOUT_MS,
  });
}
