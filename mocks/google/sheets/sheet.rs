//! A sheet: a grid of cells.

use std::ops::Range;
use std::sync::Arc;

use serde_json::{Value, json};

use super::super::error::{GoogleError, GoogleResult};
use super::range::{NamedRange, a1, column_name};
use crate::store::json_size;

/// The highest number of cells in a sheet (Google: in a spreadsheet).
const MAX_CELLS: usize = 10_000_000;

/// A sheet.
#[derive(Clone, Debug)]
pub(super) struct Sheet {
    pub(super) id: i64,
    pub(super) title: String,
    row_count: usize,
    column_count: usize,
    /// The rows up to the last one with content. An empty cell is null, and no row ends with one.
    rows: Vec<Arc<[Value]>>,
}

/// How a written value is understood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ValueInput {
    /// It is stored as it is.
    Raw,
    /// It is parsed as if a person had typed it.
    UserEntered,
}

/// A rectangle of cells in a sheet.
#[derive(Clone, Debug)]
pub(super) struct Area {
    pub(super) rows: Range<usize>,
    pub(super) columns: Range<usize>,
}

impl Sheet {
    /// Creates an empty sheet as large as Google's new ones.
    pub(super) fn new(id: i64, title: &str) -> Self {
        Self {
            id,
            title: title.to_owned(),
            row_count: 1_000,
            column_count: 26,
            rows: Vec::new(),
        }
    }

    /// Renders the properties.
    pub(super) fn properties(&self, index: usize) -> Value {
        json!({
            "sheetId": self.id,
            "title": self.title,
            "index": index,
            "sheetType": "GRID",
            "gridProperties": {"rowCount": self.row_count, "columnCount": self.column_count},
        })
    }

    /// Changes the size. Cells that are then outside are lost.
    pub(super) fn resize(&mut self, row_count: usize, column_count: usize) -> GoogleResult<()> {
        if row_count.saturating_mul(column_count) > MAX_CELLS {
            return Err(GoogleError::invalid(format!(
                "This action would increase the number of cells in the workbook above the limit of {MAX_CELLS} cells."
            )));
        }
        if row_count == 0 || column_count == 0 {
            return Err(GoogleError::invalid(
                "You can't delete all the rows or columns on the sheet.",
            ));
        }
        (self.row_count, self.column_count) = (row_count, column_count);
        self.rows.truncate(row_count);
        for row in &mut self.rows {
            if row.len() > column_count {
                *row = trimmed(row[..column_count].to_vec());
            }
        }
        self.trim();
        Ok(())
    }

    /// Returns about how many bytes the cells take. Every change asks for it, so only a sample of the rows is read.
    pub(super) fn memory_size(&self) -> usize {
        let step = self.rows.len() / 64 + 1;
        let sample = self.rows.iter().step_by(step).flat_map(|row| row.iter());
        step * sample.map(json_size).sum::<usize>()
    }

    pub(super) fn row_count(&self) -> usize {
        self.row_count
    }

    pub(super) fn column_count(&self) -> usize {
        self.column_count
    }

    /// Returns the cells that a range names.
    pub(super) fn area(&self, range: &NamedRange) -> GoogleResult<Area> {
        let rows = range.rows.within(self.row_count);
        let columns = range.columns.within(self.column_count);
        if rows.start >= self.row_count || columns.start >= self.column_count {
            let one = |start: usize| start..start.saturating_add(1);
            let place = a1(&self.title, &one(rows.start), &one(columns.start));
            return Err(GoogleError::invalid(format!(
                "Range ({place}) exceeds grid limits. Max rows: {}, max columns: {}",
                self.row_count, self.column_count
            )));
        }
        Ok(Area { rows, columns })
    }

    /// Renders an area as A1 notation.
    pub(super) fn a1(&self, area: &Area) -> String {
        a1(&self.title, &area.rows, &area.columns)
    }

    /// Returns whether a row has content.
    pub(super) fn has_content(&self, row: usize) -> bool {
        self.rows.get(row).is_some_and(|row| !row.is_empty())
    }

    /// Returns the number of rows up to the last one with content.
    pub(super) fn used_rows(&self) -> usize {
        self.rows.len()
    }

    /// Returns the values of an area, without empty cells at the end of a row and without empty rows at the end.
    pub(super) fn read(&self, area: &Area, formatted: bool) -> Vec<Vec<Value>> {
        let last = area.rows.end.min(self.rows.len());
        let rows = self.rows.get(area.rows.start..last).unwrap_or_default();
        let show = |cell: &Value| match cell {
            Value::Null => "".into(),
            Value::Bool(truth) if formatted => truth.to_string().to_uppercase().into(),
            Value::Number(number) if formatted => number.to_string().into(),
            other => other.clone(),
        };
        let cells = |row: &Arc<[Value]>| {
            let last = area.columns.end.min(row.len());
            row.get(area.columns.start..last)
                .unwrap_or_default()
                .iter()
                .map(show)
                .collect()
        };
        without_empty_ends(rows.iter().map(cells).collect())
    }

    /// Writes rows of values from the first cell of an area. A null leaves its cell as it is, and an empty text empties it.
    pub(super) fn write(&mut self, area: &Area, values: &[Vec<Value>], input: ValueInput) -> GoogleResult<Area> {
        let width = values.iter().map(Vec::len).max().unwrap_or(0);
        let (rows, columns) = (area.rows.start + values.len(), area.columns.start + width);
        // A single cell only says where the values begin.
        let is_anchor = area.rows.len() == 1 && area.columns.len() == 1;
        let whole = Area {
            rows: area.rows.start..self.row_count,
            columns: area.columns.start..self.column_count,
        };
        let area = if is_anchor { &whole } else { area };
        let beyond = if rows > area.rows.end {
            Some(format!("row [{}]", area.rows.end + 1))
        } else if columns > area.columns.end {
            Some(format!("column [{}]", column_name(area.columns.end)))
        } else {
            None
        };
        if let Some(beyond) = beyond {
            let range = self.a1(area);
            return Err(GoogleError::invalid(format!(
                "Requested writing within range [{range}], but tried writing to {beyond}"
            )));
        }
        if self.rows.len() < rows {
            self.rows.resize(rows, Arc::default());
        }
        for (row, values) in self.rows[area.rows.start..].iter_mut().zip(values) {
            let mut cells = row.to_vec();
            cells.resize(cells.len().max(area.columns.start + values.len()), Value::Null);
            for (cell, value) in cells[area.columns.start..].iter_mut().zip(values) {
                if !value.is_null() {
                    *cell = stored(value, input);
                }
            }
            *row = trimmed(cells);
        }
        self.trim();
        Ok(Area {
            rows: area.rows.start..rows,
            columns: area.columns.start..columns,
        })
    }

    /// Finds where rows go that are appended to a range: below the last table that it touches, or else at its beginning. A table is a
    /// block of rows without an empty one between them.
    pub(super) fn end_of_table(&self, area: &Area) -> (Option<Area>, usize, usize) {
        let (mut table, mut first) = (None, 0);
        for block in self.rows.split_inclusive(|row| row.is_empty()) {
            let end = first + block.iter().filter(|row| !row.is_empty()).count();
            let start = block
                .iter()
                .filter_map(|row| row.iter().position(|cell| !cell.is_null()))
                .min();
            let width = block.iter().map(|row| row.len()).max().unwrap_or(0);
            let found = Area {
                rows: first..end,
                columns: start.unwrap_or(0)..width,
            };
            if overlap(&found.rows, &area.rows) && overlap(&found.columns, &area.columns) {
                table = Some(found);
            }
            first += block.len();
        }
        match &table {
            Some(found) => {
                let (row, column) = (found.rows.end, found.columns.start);
                (table, row, column)
            }
            None => (None, area.rows.start, area.columns.start),
        }
    }

    /// Inserts empty rows.
    pub(super) fn insert_rows(&mut self, at: usize, count: usize) -> GoogleResult<()> {
        self.resize(self.row_count.saturating_add(count), self.column_count)?;
        if at < self.rows.len() {
            self.rows.splice(at..at, std::iter::repeat_n(Arc::default(), count));
        }
        Ok(())
    }

    /// Removes rows, and returns how many of them had content.
    pub(super) fn delete_rows(&mut self, rows: &Range<usize>) -> GoogleResult<usize> {
        let used = rows.start.min(self.rows.len())..rows.end.min(self.rows.len());
        let removed = self.rows.drain(used).filter(|row| !row.is_empty()).count();
        self.resize(self.row_count - rows.len(), self.column_count)?;
        Ok(removed)
    }

    /// Inserts empty columns.
    pub(super) fn insert_columns(&mut self, at: usize, count: usize) -> GoogleResult<()> {
        self.resize(self.row_count, self.column_count.saturating_add(count))?;
        for row in self.rows.iter_mut().filter(|row| row.len() > at) {
            let mut cells = row.to_vec();
            cells.splice(at..at, std::iter::repeat_n(Value::Null, count));
            *row = cells.into();
        }
        Ok(())
    }

    /// Removes columns.
    pub(super) fn delete_columns(&mut self, columns: &Range<usize>) -> GoogleResult<()> {
        for row in self.rows.iter_mut().filter(|row| row.len() > columns.start) {
            let mut cells = row.to_vec();
            cells.drain(columns.start..columns.end.min(cells.len()));
            *row = trimmed(cells);
        }
        self.resize(self.row_count, self.column_count - columns.len())
    }

    fn trim(&mut self) {
        while self.rows.last().is_some_and(|row| row.is_empty()) {
            self.rows.pop();
        }
    }
}

/// Turns rows into columns, or columns into rows.
pub(super) fn transposed(lines: &[Vec<Value>]) -> Vec<Vec<Value>> {
    let width = lines.iter().map(Vec::len).max().unwrap_or(0);
    let line = |at| {
        lines
            .iter()
            .map(move |line| line.get(at).cloned().unwrap_or_else(|| "".into()))
    };
    without_empty_ends((0..width).map(|at| line(at).collect()).collect())
}

fn without_empty_ends(mut lines: Vec<Vec<Value>>) -> Vec<Vec<Value>> {
    for line in &mut lines {
        line.truncate(line.iter().rposition(|cell| *cell != "").map_or(0, |last| last + 1));
    }
    lines.truncate(
        lines
            .iter()
            .rposition(|line| !line.is_empty())
            .map_or(0, |last| last + 1),
    );
    lines
}

fn trimmed(mut cells: Vec<Value>) -> Arc<[Value]> {
    cells.truncate(
        cells
            .iter()
            .rposition(|cell| !cell.is_null())
            .map_or(0, |last| last + 1),
    );
    cells.into()
}

fn overlap(one: &Range<usize>, other: &Range<usize>) -> bool {
    one.start < other.end && other.start < one.end
}

/// Returns the content of a cell after a value was written to it.
fn stored(value: &Value, input: ValueInput) -> Value {
    let Value::String(text) = value else {
        return value.clone();
    };
    if text.is_empty() {
        return Value::Null;
    }
    if input == ValueInput::Raw {
        return value.clone();
    }
    if let Some(text) = text.strip_prefix('\'') {
        return text.into();
    }
    let trimmed = text.trim();
    let is_number = trimmed
        .bytes()
        .all(|c| c.is_ascii_digit() || matches!(c, b'.' | b'-' | b'+'));
    match trimmed.to_ascii_uppercase().as_str() {
        "TRUE" => true.into(),
        "FALSE" => false.into(),
        _ if !is_number => value.clone(),
        number => match (number.parse::<i64>(), number.parse::<f64>()) {
            (Ok(whole), _) => whole.into(),
            (_, Ok(decimal)) => decimal.into(),
            _ => value.clone(),
        },
    }
}
