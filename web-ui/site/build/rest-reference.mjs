/** The reference of the REST API, made from its OpenAPI document. */
import { inlineMarkdown, table } from './pages.mjs';

const PREFIX = '/api/v1';

/** The routes, then the types of their bodies: `{ title, path, text }`. */
export function restPages({ paths, components }) {
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      path: path.replace(PREFIX, ''),
      method,
      ...operation,
    })),
  );
  const firstSegment = (route) => route.path.split('/')[1];
  const sections = [...new Set(routes.map(firstSegment))].map((segment) => {
    const rows = routes.filter((route) => firstSegment(route) === segment).map(routeRow);
    return `## /${segment}\n\n${table(['route', 'what it does', 'body', 'answer'], rows)}`;
  });
  const introduction = `# REST routes

Made from [openapi.json](openapi.json), which every cluster also serves. Paths begin with \`${PREFIX}\`.
[The REST API](../reference/rest-api.md) explains tokens, waiting and refusals.
`;
  const types = Object.entries(components.schemas).map(typeSection);
  return [
    { title: 'REST routes', path: 'rest/index.md', text: [introduction, ...sections].join('\n') },
    {
      title: 'JSON types',
      path: 'rest/types.md',
      text: ['# The JSON of the REST API\n', ...types].join('\n'),
    },
  ];
}

function routeRow({ method, path, summary = '', parameters = [], requestBody, responses }) {
  const query = parameters
    .filter((parameter) => parameter.in === 'query')
    .map(({ name }) => `\`${name}\``);
  const answer = Object.entries(responses).find(([status]) => status.startsWith('2'))?.[1];
  return [
    `\`${method.toUpperCase()} ${path}\``,
    inlineMarkdown(summary) + (query.length > 0 ? `<br>Query: ${query.join(', ')}` : ''),
    contentText(requestBody),
    contentText(answer),
  ];
}

function contentText(message) {
  const describe = ([type, { schema }]) =>
    type === 'application/json' ? typeText(schema) : `\`${type}\``;
  return Object.entries(message?.content ?? {})
    .map(describe)
    .join(' or ');
}

/** Descriptions are Rust's doc comments, in which ``[`Name`]`` is a link. */
const descriptionText = ({ description = '' }) =>
  inlineMarkdown(description.replace(/\[(`[^`]*`)\]/g, '$1'));

function typeSection([name, schema]) {
  const rows = Object.entries(schema.properties ?? {}).map(([member, property]) => [
    `\`${member}\`${schema.required?.includes(member) ? '' : ' (optional)'}`,
    typeText(property),
    descriptionText([property, ...(property.oneOf ?? [])].find((part) => part.description) ?? {}),
  ]);
  const shape =
    rows.length > 0 ? table(['member', 'type', 'meaning'], rows) : `Type: ${typeText(schema)}\n`;
  return `## ${name}\n\n${descriptionText(schema)}\n\n${shape}`;
}

function typeText(schema = {}) {
  const name = schema.$ref?.split('/').at(-1);
  if (name !== undefined) return `[${name}](types.md#${name.toLowerCase()})`;
  if (schema.enum) return schema.enum.map((value) => `\`${JSON.stringify(value)}\``).join(', ');
  if (schema.oneOf) return schema.oneOf.map(typeText).join(' or ');
  if (schema.allOf) return schema.allOf.map(typeText).join(' and ');
  if (Array.isArray(schema.type))
    return schema.type.map((type) => typeText({ ...schema, type })).join(' or ');
  if (schema.type === 'array') return `list of ${typeText(schema.items)}`;
  if (schema.type !== 'object') return schema.type ?? 'any JSON';
  const members = Object.entries(schema.properties ?? {}).map(
    ([member, type]) => `\`${member}\`: ${typeText(type)}`,
  );
  if (members.length > 0) return `{ ${members.join(', ')} }`;
  return schema.additionalProperties ? `map of ${typeText(schema.additionalProperties)}` : 'object';
}
