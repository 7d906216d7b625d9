/** Example clusters, for studies without a live cluster. */
import threeNodes from './examples/three-nodes.scenario?raw';
import twoSites from './examples/two-sites.scenario?raw';

export const EXAMPLES = [
  { name: 'two-sites', title: 'Two sites', text: twoSites },
  { name: 'three-nodes', title: 'Three nodes', text: threeNodes },
];
