/**
 * Translates the dashboard's `cluster` commands into FailoverClusters cmdlets, which also work on
 * Windows.
 */
import { splitArgs } from './command-parser';

/** A command line and its cmdlet. Words in capitals are placeholders, as in `command-parser.ts`. */
export const CMDLETS: readonly (readonly [command: string, cmdlet: string])[] = [
  ['node pause NODE', 'Suspend-ClusterNode -Name NODE'],
  ['node pause NODE --drain', 'Suspend-ClusterNode -Name NODE -Drain'],
  ['node pause NODE --drain --force', 'Suspend-ClusterNode -Name NODE -Drain -ForceDrain'],
  ['node resume NODE', 'Resume-ClusterNode -Name NODE'],
  ['node resume NODE --failback MODE', 'Resume-ClusterNode -Name NODE -Failback MODE'],
  ['node stop NODE', 'Stop-ClusterNode -Name NODE'],
  ['lab start NODE', 'Start-ClusterNode -Name NODE'],
  ['node start NODE --clear-quarantine', 'Start-ClusterNode -Name NODE -ClearQuarantine'],
  ['node start NODE --force-quorum', 'Start-ClusterNode -Name NODE -ForceQuorum'],
  ['node evict NODE', 'Remove-ClusterNode -Name NODE'],
  ['lab add NODE', 'Add-ClusterNode -Name NODE'],
  ['group create GROUP', 'Add-ClusterGroup -Name GROUP'],
  ['group delete GROUP', 'Remove-ClusterGroup -Name GROUP'],
  ['group delete GROUP --force', 'Remove-ClusterGroup -Name GROUP -RemoveResources'],
  ['group online GROUP', 'Start-ClusterGroup -Name GROUP'],
  [
    'group online GROUP --node NODE',
    'Move-ClusterGroup -Name GROUP -Node NODE | Start-ClusterGroup',
  ],
  ['group offline GROUP', 'Stop-ClusterGroup -Name GROUP'],
  ['group move GROUP', 'Move-ClusterGroup -Name GROUP'],
  ['group move GROUP --ignore-locked', 'Move-ClusterGroup -Name GROUP -IgnoreLocked'],
  ['group move GROUP --node NODE', 'Move-ClusterGroup -Name GROUP -Node NODE'],
  ['group move GROUP NODE', 'Move-ClusterGroup -Name GROUP -Node NODE'],
  ['group owners GROUP NODE...', 'Set-ClusterOwnerNode -Group GROUP -Owners NODE...'],
  [
    'resource create RESOURCE --group GROUP --type TYPE',
    'Add-ClusterResource -Name RESOURCE -Group GROUP -ResourceType TYPE',
  ],
  ['resource delete RESOURCE', 'Remove-ClusterResource -Name RESOURCE'],
  ['resource online RESOURCE', 'Start-ClusterResource -Name RESOURCE'],
  ['resource offline RESOURCE', 'Stop-ClusterResource -Name RESOURCE'],
  ['resource restart RESOURCE', 'Stop-ClusterResource -Name RESOURCE | Start-ClusterResource'],
  ['resource fail RESOURCE', 'Test-ClusterResourceFailure -Name RESOURCE'],
  ['resource move-group RESOURCE GROUP', 'Move-ClusterResource -Name RESOURCE -Group GROUP'],
  [
    'resource depend RESOURCE EXPRESSION',
    'Set-ClusterResourceDependency -Resource RESOURCE -Dependency EXPRESSION',
  ],
  [
    'resource add-dependency RESOURCE PROVIDER',
    'Add-ClusterResourceDependency -Resource RESOURCE -Provider PROVIDER',
  ],
  [
    'resource remove-dependency RESOURCE PROVIDER',
    'Remove-ClusterResourceDependency -Resource RESOURCE -Provider PROVIDER',
  ],
  [
    'resource add-owner RESOURCE NODE',
    'Set-ClusterOwnerNode -Resource RESOURCE -Owners (@((Get-ClusterOwnerNode -Resource RESOURCE).OwnerNodes.Name) + NODE)',
  ],
  [
    'resource remove-owner RESOURCE NODE',
    'Set-ClusterOwnerNode -Resource RESOURCE -Owners (@((Get-ClusterOwnerNode -Resource RESOURCE).OwnerNodes.Name) -ne NODE)',
  ],
  ['restype register TYPE --dll FILE', 'Add-ClusterResourceType -Name TYPE -Dll FILE'],
  ['restype unregister TYPE', 'Remove-ClusterResourceType -Name TYPE'],
  ['quorum set --node-majority', 'Set-ClusterQuorum -NoWitness'],
  ['quorum set --node-and-disk-majority DISK', 'Set-ClusterQuorum -DiskWitness DISK'],
  ['quorum set --disk-only DISK', 'Set-ClusterQuorum -DiskOnly DISK'],
  ['quorum set --file-share-witness PATH', 'Set-ClusterQuorum -FileShareWitness PATH'],
  ['quorum set --cloud-witness', 'Set-ClusterQuorum -CloudWitness'],
  [
    'quorum set --cloud-witness --account-name ACCOUNT --access-key-file FILE --endpoint URL',
    'Set-ClusterQuorum -CloudWitness -AccountName ACCOUNT -Endpoint URL -AccessKey (Get-Content FILE)',
  ],
  ['disk share DISK', 'Add-ClusterSharedVolume -Name DISK'],
  ['disk unshare DISK', 'Remove-ClusterSharedVolume -Name DISK'],
  ['group-set create SET', 'New-ClusterGroupSet -Name SET'],
  ['group-set delete SET', 'Remove-ClusterGroupSet -Name SET'],
  ['group-set add SET GROUP', 'Add-ClusterGroupToSet -Name SET -Group GROUP'],
  ['group-set remove SET GROUP', 'Remove-ClusterGroupFromSet -Name SET -Group GROUP'],
  ['affinity-rule create RULE --type TYPE', 'New-ClusterAffinityRule -Name RULE -RuleType TYPE'],
  ['affinity-rule delete RULE', 'Remove-ClusterAffinityRule -Name RULE'],
  ['affinity-rule add RULE GROUP', 'Add-ClusterGroupToAffinityRule -Name RULE -Groups GROUP'],
  [
    'affinity-rule remove RULE GROUP',
    'Remove-ClusterGroupFromAffinityRule -Name RULE -Groups GROUP',
  ],
  ['update-functional-level', 'Update-ClusterFunctionalLevel'],
];

/** The cmdlet that gets each kind of object, so that its properties can be set. */
const GETTERS: Record<string, string> = {
  node: 'Get-ClusterNode',
  group: 'Get-ClusterGroup',
  resource: 'Get-ClusterResource',
  restype: 'Get-ClusterResourceType',
  network: 'Get-ClusterNetwork',
};

/** Doubles each apostrophe, including typographic ones, which also end a PowerShell string. */
const quote = (text: string) => `'${text.replace(/['‘’‚‛]/g, '$&$&')}'`;
/** A cmdlet takes a name with `*` or `?` as a pattern when it selects existing objects. */
const quoteSelection = (name: string) =>
  quote(/[*?]/.test(name) ? name.replace(/[*?`[\]]/g, '`$&') : name);
/** Matches the part of a cmdlet that comes before a name by which it selects its objects. */
const BEFORE_SELECTION =
  /((?<!(Add-Cluster(Group|Node|Resource|ResourceType)|New-\w+)) -Name| -Resource|(OwnerNode|Add-ClusterResource .*) -Group) $/;
const quoteUnlessNumber = (text: string) => (/^(0|[1-9]\d*)$/.test(text) ? text : quote(text));
const quoteUnlessWord = (text: string) => (/^[a-z-][\w-]*$/i.test(text) ? text : quote(text));

/**
 * Translates commands that are joined by `&&`. A command without a cmdlet, such as a lab's fault,
 * remains a call of `cluster`.
 */
export function toPowerShell(line: string): string {
  const commands: string[][] = [[]];
  for (const argument of splitArgs(line)) {
    if (argument === '&&') commands.push([]);
    else commands.at(-1)?.push(argument);
  }
  // In a simulation, actions are scenario lines.
  if (commands[0]?.[0] !== 'cluster') return line;

  const statements = commands.map((command) => {
    // Cmdlets wait by default.
    const args = command.slice(1).filter((argument) => argument !== '--wait');
    return translate(args) ?? command.map(quoteUnlessWord).join(' ');
  });
  return statements.join('; ');
}

/** Translates the arguments of one `cluster` command. Returns undefined if there is no cmdlet. */
function translate(args: readonly string[]): string | undefined {
  const [noun = '', verb = '', name = '', ...values] = args;
  if (noun === 'properties') return setProperties('Get-Cluster', args.slice(1));
  if (noun === 'rename') return setProperties('Get-Cluster', [`Name=${args[1]}`]);

  const object = GETTERS[noun] && `${GETTERS[noun]} -Name ${quoteSelection(name)}`;
  if (object && (verb === 'set' || verb === 'properties')) return setProperties(object, values);
  if (object && verb === 'rename') return setProperties(object, [`Name=${values[0]}`]);
  if (object && noun === 'resource' && verb === 'params') return setParameters(object, values);

  if (object && verb === 'create' && args.includes('--property')) {
    const { rest, assignments } = takeOption(args, '--property');
    const creation = translate(rest);
    const properties = setProperties(object, assignments);
    return creation && properties && `${creation}; ${properties}`;
  }

  if (verb === 'create' && args.includes('--param')) {
    const { rest, assignments } = takeOption(args, '--param');
    const creation = translate(rest);
    return creation && setParameters(creation, assignments);
  }

  for (const [template, cmdlet] of CMDLETS) {
    const bindings = matchTemplate(template, args);
    if (bindings !== null)
      return cmdlet.replace(/\b[A-Z]{3,}\b(\.\.\.)?/g, (placeholder, _dots, offset: number) => {
        const isSelection = BEFORE_SELECTION.test(cmdlet.slice(0, offset));
        return (bindings.get(placeholder) ?? [])
          .map(isSelection ? quoteSelection : quote)
          .join(',');
      });
  }
  return undefined;
}

/** Separates the values of a repeated option from the other arguments. */
const takeOption = (args: readonly string[], option: string) => ({
  assignments: args.filter((_, i) => args[i - 1] === option),
  rest: args.filter((argument, i) => argument !== option && args[i - 1] !== option),
});

/**
 * Converts each `Name=text` to `Name = 'text'`. Returns undefined if a value is empty: an empty
 * value restores the default, which a PowerShell assignment cannot do.
 */
function formatAssignments(assignments: readonly string[]): string[] | undefined {
  const formatted = [];
  for (const assignment of assignments) {
    const [, name, value] = /^([^=]+)=(.+)$/s.exec(assignment) ?? [];
    if (name === undefined || value === undefined) return undefined;
    formatted.push(`${/^\w+$/.test(name) ? name : quote(name)} = ${quoteUnlessNumber(value)}`);
  }
  return formatted;
}

const setProperties = (object: string, assignments: readonly string[]) =>
  formatAssignments(assignments)
    ?.map((assignment) => `(${object}).${assignment}`)
    .join('; ');

function setParameters(object: string, assignments: readonly string[]): string | undefined {
  const entries = formatAssignments(assignments);
  return entries && `${object} | Set-ClusterParameter -Multiple @{ ${entries.join('; ')} }`;
}

const isPlaceholder = (word: string) => /^[A-Z]+(\.\.\.)?$/.test(word);

/** The values of the placeholders, or null if the arguments do not match the template. */
function matchTemplate(template: string, args: readonly string[]): Map<string, string[]> | null {
  const bindings = new Map<string, string[]>();
  const rest = [...args];
  const tokens = template.split(' ');

  // Options may appear anywhere, so match them first and remove them from both lists. The remaining
  // words are matched by position.
  for (let i = 0; i < tokens.length; i++) {
    const word = tokens[i] ?? '';
    const option = word.replace(/[[\]]/g, '');
    if (!option.startsWith('--')) continue;

    const index = rest.indexOf(option);
    const placeholder = isPlaceholder(tokens[i + 1] ?? '') ? tokens[i + 1] : undefined;
    const isRequired = word === option;
    if (index === -1 && isRequired) return null;

    const wordCount = placeholder === undefined ? 1 : 2;
    const [, value] = index === -1 ? [] : rest.splice(index, wordCount);
    if (placeholder === undefined) bindings.set(option, [String(index !== -1)]);
    else if (value === undefined) return null;
    else bindings.set(placeholder, [value]);
    tokens.splice(i--, wordCount);
  }

  for (const word of tokens) {
    const values = word.endsWith('...') ? rest.splice(0) : rest.splice(0, 1);
    if (values.length === 0 || (!isPlaceholder(word) && values[0] !== word)) return null;
    if (isPlaceholder(word)) bindings.set(word, values);
  }
  return rest.length === 0 ? bindings : null;
}
