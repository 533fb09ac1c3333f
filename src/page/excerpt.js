// The few values of a request's body that tell it from other requests to the same endpoint.

import { shortened } from './text.js';

/** @typedef {[name: string, value: string]} Field */

/** The names of the fields that are shown first, in this order: who gets it, what it says, what it belongs to. */
const TELLING = [
  /^(to|email|recipients?|channel|channel_id|chat_id|phone)$/i,
  /^(text|content|message|body|description|title|name)$/i,
  /metadata|order|reference|customer|^id$/i,
];
const MOST_FIELDS = 4;
/** A string, with the colon that makes it a name, or a number. */
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|-?\d[\d.eE+-]*/g;

/**
 * Returns the strings and numbers of a JSON text, each with the last name before it. The text may have been cut.
 * @param {string} text
 */
function jsonFields(text) {
  /** @type {Field[]} */
  const fields = [];
  let name = '';
  for (const [token, string, colon] of text.matchAll(JSON_TOKEN)) {
    try {
      if (colon) name = JSON.parse(string);
      else fields.push([name, string ? JSON.parse(string) : token]);
    } catch {
      // What follows an invalid string is no JSON.
      break;
    }
  }
  return fields;
}

/**
 * Returns the fields of a JSON body or a form. Any other text is one field without a name.
 * @param {string} body
 * @returns {Field[]}
 */
function fieldsOf(body) {
  if (/^\s*[{[]/.test(body)) return jsonFields(body);
  if (/^[^\s=]+=\S*$/.test(body)) return [...new URLSearchParams(body)];
  const isMultipartOrBinary = body.startsWith('--') || body.includes('\ufffd');
  return isMultipartOrBinary ? [] : [['', body]];
}

/**
 * Returns the most telling fields of a body as one line: `channel: C1, text: Paid`.
 * @param {string} body
 * @param {RegExp} [omitted] The names of fields to leave out.
 */
export function excerpt(body, omitted) {
  const rank = (/** @type {Field} */ [name]) => TELLING.findIndex((names) => names.test(name)) + 1 || TELLING.length + 1;
  return fieldsOf(body)
    .filter(([name, value]) => value.trim() && !omitted?.test(name))
    .sort((one, other) => rank(one) - rank(other))
    .slice(0, MOST_FIELDS)
    .map(([name, value]) => (name ? `${shortened(name, 40)}: ` : '') + shortened(value.trim().replace(/\s+/g, ' ')))
    .join(', ');
}
