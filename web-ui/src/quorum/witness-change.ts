/** The requests that select each kind of witness. The service carries out the steps. */
import {
  combine,
  setQuorum,
  waiting,
  WITNESS_TIMEOUT_MS,
  WITNESS_WAIT_S,
  type Action,
  type QuorumModel,
} from '../api/actions';
import { action, request } from '../api/admin-actions';
import { quoteName } from '../sim/scenario-lines';

const put = (segments: string[], body: unknown) => ({
  ...request('PUT', segments, body, `?wait=${WITNESS_WAIT_S}`),
  timeoutMs: WITNESS_TIMEOUT_MS,
});

/** Adds a spare disk to the cluster as `resource`, and makes it the witness. */
export function useSpareDisk(model: QuorumModel, resource: string, disk: string): Action {
  const add = action(
    '',
    '',
    ['disk add', disk, '--name', resource],
    request('POST', ['disks', disk, 'resource'], { Name: resource }),
  );
  return combine('Apply', 'Configure the witness', [waiting(add), setQuorum(model, resource)]);
}

export const useShare = (path: string): Action => ({
  ...action(
    'Apply',
    'Configure the witness',
    ['quorum set', '--file-share-witness', path],
    put(['quorum'], { SharePath: path }),
  ),
  lines: [`cluster quorum set --file-share-witness ${quoteName(path)}`],
});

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
  return action(
    'Apply',
    '',
    ['quorum set', '--cloud-witness', ...options],
    put(['quorum', 'cloud-witness'], { ...account }),
  );
}
